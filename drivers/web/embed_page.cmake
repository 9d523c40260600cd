# embed_page(TARGET NAMESPACE FUNCTION SCRIPT): gives the library TARGET a function NAMESPACE::FUNCTION() that
# returns a page. page.html and style.css lie beside its main SCRIPT. The chart library is Debian's package
# libjs-dygraphs, built in.
set(EMBED ${CMAKE_CURRENT_LIST_DIR})

function(embed_page target namespace function script)
  set(embedded ${CMAKE_CURRENT_BINARY_DIR}/${function}.cpp)
  get_filename_component(folder ${script} DIRECTORY)
  file(GLOB parts CONFIGURE_DEPENDS ${folder}/* ${EMBED}/shared/* ${EMBED}/report/style.css)
  add_custom_command(
    OUTPUT ${embedded}
    COMMAND ${CMAKE_COMMAND} -DMAIN=${script} -DESBUILD=${ESBUILD} -DDYGRAPHS=${DYGRAPHS}
            -DLICENCE_FILE=${DYGRAPHS_LICENCE} -DNAMESPACE=${namespace} -DFUNCTION=${function} -DOUT=${embedded}
            -P ${EMBED}/embed.cmake
    DEPENDS ${EMBED}/embed.cmake ${EMBED}/embedded.cpp.in ${parts} ${DYGRAPHS}/dygraph.min.js
    VERBATIM)
  # ISO C++ promises no more than 65536 characters in a literal; gcc and clang take any number.
  set_source_files_properties(${embedded} PROPERTIES COMPILE_OPTIONS -Wno-overlength-strings
                              SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
  target_sources(${target} PRIVATE ${embedded})
endfunction()
