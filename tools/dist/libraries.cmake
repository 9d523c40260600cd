# The targets with::NAME, for the libraries that differ between systems.
# A release runs on the system that has built it, and on newer ones. Built on Debian 12, it also fits Enterprise Linux 9.
function(with name)
  add_library(with::${name} INTERFACE IMPORTED)
  target_link_libraries(with::${name} INTERFACE ${ARGN})
endfunction()

if(NOT CMAKE_BUILD_TYPE STREQUAL "Release")
  set(FMT_FLAG -DFMT_SHARED)
  with(fmt fmt::fmt)
  with(spdlog spdlog::spdlog)
  with(yaml-cpp yaml-cpp)
  with(hiredis PkgConfig::HIREDIS)
  with(pugixml PkgConfig::PUGIXML)
  with(csv ${CSV})
  with(curl PkgConfig::CURL)
  return()
endif()

# The hosts' libstdc++ is older than the compiler's.
string(APPEND CMAKE_EXE_LINKER_FLAGS_RELEASE " -static-libstdc++ -static-libgcc")

# These change their ABI, or some systems lack them. Their licences ask only for a notice (install.cmake).
# libvirt, GnuTLS, libsystemd and libmicrohttpd have the LGPL, and stay shared.
# libcsv has it, too, but Enterprise Linux lacks that library. The LGPL allows this, because anybody can link nemuri anew from its source.
set(FMT_FLAG -DFMT_HEADER_ONLY -DSPDLOG_FMT_EXTERNAL)
with(fmt)
with(spdlog)
foreach(name yaml-cpp hiredis pugixml csv)
  find_library(${name}_FILE NAMES lib${name}.a ${name} REQUIRED)
  with(${name} ${${name}_FILE})
endforeach()

# Only Debian's libcurl has symbol versions, and other systems warn at each start of a program that asks for them.
# So the programs are linked against a library that has the same names, but no versions and no code.
execute_process(COMMAND ${CMAKE_NM} -D --defined-only ${CURL_LINK_LIBRARIES} OUTPUT_VARIABLE symbols)
string(REGEX MATCHALL "curl_[a-z_]+" symbols "${symbols}")
list(REMOVE_DUPLICATES symbols)
list(TRANSFORM symbols REPLACE .+ "extern \"C\" void \\0() {}\n")
string(JOIN "" symbols ${symbols})
file(CONFIGURE OUTPUT curl_names.cpp CONTENT "${symbols}")
add_library(curl_names SHARED ${CMAKE_BINARY_DIR}/curl_names.cpp)
set_target_properties(curl_names PROPERTIES OUTPUT_NAME curl SOVERSION 4 LIBRARY_OUTPUT_DIRECTORY curl_names)
set(CMAKE_SKIP_RPATH ON)
with(curl curl_names)
