# Puts the parts of a page and the chart library into one page, and that into a source file.
#   cmake -DMAIN=main.ts -DESBUILD=program -DDYGRAPHS=folder -DLICENCE_FILE=file -DNAMESPACE=name -DFUNCTION=name
#         -DOUT=file -P embed.cmake
get_filename_component(FOLDER ${MAIN} DIRECTORY)

# Appends the file, with all that it imports.
function(bundle variable file)
  execute_process(COMMAND ${ESBUILD} ${file} --bundle --target=es2022 --log-level=warning
                  WORKING_DIRECTORY ${FOLDER} OUTPUT_VARIABLE text COMMAND_ERROR_IS_FATAL ANY)
  set(${variable} "${${variable}}${text}" PARENT_SCOPE)
endfunction()

foreach(file dygraph.min.js extras/synchronizer.js extras/crosshair.js)
  file(READ ${DYGRAPHS}/${file} text)
  string(REGEX REPLACE "//# sourceMappingURL=[^\n]*" "" text "${text}")
  string(APPEND LIBRARY "${text}\n")
endforeach()
file(READ ${DYGRAPHS}/dygraph.min.css STYLE)
bundle(STYLE ${FOLDER}/style.css)
bundle(SCRIPT ${MAIN})
file(READ ${LICENCE_FILE} LICENCE)
string(REPLACE "&" "&amp;" LICENCE "${LICENCE}")
string(REPLACE "<" "&lt;" LICENCE "${LICENCE}")
if(LIBRARY MATCHES "</script")
  message(FATAL_ERROR "${DYGRAPHS} has </script in it, which would end the script element")
endif()

file(READ ${FOLDER}/page.html PAGE)
foreach(name LICENCE STYLE LIBRARY SCRIPT)
  string(REPLACE "{{${name}}}" "${${name}}" PAGE "${PAGE}")
endforeach()
configure_file(${CMAKE_CURRENT_LIST_DIR}/embedded.cpp.in ${OUT} @ONLY)
