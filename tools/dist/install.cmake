# cmake --install BUILD [--prefix /usr] [--component nemuri | nemuri-agent]. Each package is one component.
set(DIST ${CMAKE_CURRENT_LIST_DIR})

# install_unit(PACKAGE SOURCE NAME [OLD NEW]...): replaces these texts, and the paths of nemuri's programs.
function(install_unit package source name)
  set(code "file(READ [[${DIST}/units/${source}]] text)\n")
  set(changes ${ARGN} /usr/bin/nemuri "\${CMAKE_INSTALL_PREFIX}/bin/nemuri"
      /usr/libexec/nemuri "\${CMAKE_INSTALL_PREFIX}/libexec/nemuri")
  while(changes)
    list(POP_FRONT changes old new)
    string(APPEND code "string(REPLACE [[${old}]] \"${new}\" text \"\${text}\")\n")
  endwhile()
  install(CODE "${code}file(WRITE [[${CMAKE_BINARY_DIR}/units/${name}]] \"\${text}\")" COMPONENT ${package})
  install(FILES ${CMAKE_BINARY_DIR}/units/${name} DESTINATION lib/systemd/system COMPONENT ${package})
endfunction()

foreach(package nemuri nemuri-agent)
  install(TARGETS ${package} DESTINATION bin COMPONENT ${package})
  install_unit(${package} ${package}.service ${package}.service)
  # The programs contain code of these libraries.
  install(FILES LICENSE DESTINATION share/${package}/licenses RENAME nemuri COMPONENT ${package})
  foreach(library libcli11-dev libcsv-dev libfmt-dev libhiredis-dev libjs-dygraphs libpugixml-dev libspdlog-dev libyaml-cpp-dev nlohmann-json3-dev)
    if(EXISTS /usr/share/doc/${library}/copyright)
      install(FILES /usr/share/doc/${library}/copyright DESTINATION share/${package}/licenses RENAME ${library} COMPONENT ${package})
    endif()
  endforeach()
endforeach()

install_unit(nemuri nemuri.service nemuri@.service "=nemuri controller" "=nemuri controller of the pool %i"
             conf.yaml\n %i.yaml\n "nemuri run" "nemuri run --config /etc/nemuri/%i.yaml")
install(FILES ${DIST}/sysusers.conf DESTINATION lib/sysusers.d RENAME nemuri.conf COMPONENT nemuri)
install(FILES ${DIST}/tmpfiles.conf DESTINATION lib/tmpfiles.d RENAME nemuri.conf COMPONENT nemuri)
install(FILES ${DIST}/completions/nemuri DESTINATION share/bash-completion/completions COMPONENT nemuri)
# Two packages cannot have the same path.
install(PROGRAMS ${DIST}/open-ports DESTINATION libexec/nemuri RENAME open-controller-ports COMPONENT nemuri)
install(FILES README.md conf.yaml DESTINATION share/doc/nemuri COMPONENT nemuri)
install(DIRECTORY docs DESTINATION share/doc/nemuri COMPONENT nemuri)

foreach(unit autostart.service copier.socket copier@.service firewall.service ports.service renew.service renew.timer)
  install_unit(nemuri-agent nemuri-${unit} nemuri-${unit})
endforeach()
install(PROGRAMS ${DIST}/setup-host ${DIST}/hold-autostart ${DIST}/qemu-hook ${DIST}/open-ports
        DESTINATION libexec/nemuri COMPONENT nemuri-agent)
install(FILES ${DIST}/50-nemuri-agent.conf DESTINATION lib/sysctl.d COMPONENT nemuri-agent)
install(FILES ${DIST}/nftables.conf DESTINATION lib/systemd/system/nftables.service.d COMPONENT nemuri-agent)
