cmake_minimum_required(VERSION 4.4)
project(nemuri VERSION 1.0.0 LANGUAGES CXX)

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "nemuri needs GCC 16 or later, but ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and scanning rules out compiling files together
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

set(SANITIZE "" CACHE STRING "empty, address (with undefined behaviour), thread, or fuzzer (clang)")
find_program(CCACHE ccache)
if(CCACHE)
  # DEPEND saves a run of the preprocessor. Without SLOPPINESS, ccache refuses precompiled headers.
  # INODECACHE saves reading them again for each file.
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_DEPEND=1 CCACHE_INODECACHE=1
      CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime ${CCACHE})
endif()

add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion
                    -Wnon-virtual-dtor -Woverloaded-virtual)
# With -O2, each version of g++ has other false warnings. They must not keep a user from the packages.
add_compile_options($<$<NOT:$<CONFIG:Release>>:-Werror>)
# The default build is for trying and testing: -Og compiles fastest. The Debian packages and the benchmarks
# use the build type Release.
if(NOT CMAKE_BUILD_TYPE)
  string(APPEND CMAKE_CXX_FLAGS " -Og")
endif()
# The hardening is that of Debian 13's dpkg-buildflags, with hardening=+all.
set(CMAKE_CXX_FLAGS_RELEASE
    "-O2 -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -fstack-protector-strong -fstack-clash-protection -Werror=format-security")
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  string(APPEND CMAKE_CXX_FLAGS_RELEASE " -fcf-protection")
endif()
set(CMAKE_EXE_LINKER_FLAGS_RELEASE -Wl,-z,relro,-z,now)
if(SANITIZE STREQUAL "address")
  add_compile_options(-fsanitize=address,undefined -fno-sanitize-recover=all
                      -fno-omit-frame-pointer -g1 -D_GLIBCXX_ASSERTIONS)
  add_link_options(-fsanitize=address,undefined)
elseif(SANITIZE STREQUAL "thread")
  add_compile_options(-fsanitize=thread -fno-omit-frame-pointer -g1)
  add_link_options(-fsanitize=thread)
elseif(SANITIZE STREQUAL "fuzzer")
  add_compile_options(-fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all -O1 -g1)
  add_link_options(-fsanitize=address,undefined)
endif()

# The programs in the build folder use the compiler's libstdc++, which may be newer than the system's.
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=libstdc++.so OUTPUT_VARIABLE libstdcxx
                OUTPUT_STRIP_TRAILING_WHITESPACE)
file(REAL_PATH ${libstdcxx} libstdcxx)
cmake_path(GET libstdcxx PARENT_PATH CMAKE_BUILD_RPATH)

find_program(LLD ld.lld)  # links in a fraction of the time, where it is installed
if(LLD)
  set(CMAKE_LINKER_TYPE LLD)
endif()

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)

# One error names all libraries that are missing.
foreach(package OpenSSL yaml-cpp CLI11 fmt nlohmann_json spdlog doctest)
  find_package(${package} QUIET)
  if(NOT ${package}_FOUND)
    list(APPEND MISSING ${package})
  endif()
endforeach()
macro(find_modules name)
  pkg_check_modules(${name} QUIET IMPORTED_TARGET ${ARGN})
  if(NOT ${name}_FOUND)
    list(APPEND MISSING ${ARGN})
  endif()
endmacro()
find_modules(UV libuv)
find_modules(HIREDIS hiredis)
find_modules(LIBVIRT libvirt libvirt-qemu)
find_modules(GNUTLS gnutls)
find_modules(ZLIB zlib)
find_modules(SYSTEMD libsystemd)
find_modules(PUGIXML pugixml)
find_modules(CURL libcurl)
find_modules(MICROHTTPD libmicrohttpd)
find_library(CSV csv)
if(NOT CSV)
  list(APPEND MISSING libcsv)
endif()
find_path(DYGRAPHS dygraph.min.js PATHS /usr/share/javascript/dygraphs NO_DEFAULT_PATH)
find_file(DYGRAPHS_LICENCE copyright PATHS /usr/share/doc/libjs-dygraphs NO_DEFAULT_PATH)
if(NOT DYGRAPHS OR NOT DYGRAPHS_LICENCE)
  list(APPEND MISSING "dygraphs (cmake -B ${CMAKE_BINARY_DIR} -DDYGRAPHS=FOLDER -DDYGRAPHS_LICENCE=FILE)")
endif()
find_program(ESBUILD esbuild)
if(NOT ESBUILD)
  list(APPEND MISSING "the program esbuild")
endif()
if(MISSING)
  list(JOIN MISSING ", " MISSING)
  message(FATAL_ERROR "Install these libraries, with their headers: ${MISSING}")
endif()

include(tools/dist/libraries.cmake)

# This file is compiled alone (see compile_together()), because its system headers clash with others.
set_source_files_properties(tools/agent/incoming.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
set(CMAKE_UNITY_BUILD ON CACHE BOOL "compile files together")
set(GROUP_SIZE 28 CACHE STRING "most files that are compiled together; fewer make a change quicker to build")

# Compiles the files of these folders together, in equal groups. Most of the compiler's time goes into the
# templates that all files share.
function(compile_together target folders)
  list(TRANSFORM folders APPEND /*.cpp)
  file(GLOB sources CONFIGURE_DEPENDS ${folders})
  list(FILTER sources EXCLUDE REGEX /main\\.cpp$)
  target_sources(${target} PRIVATE ${sources})
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  list(LENGTH sources count)
  foreach(source ${sources})
    list(FIND sources ${source} place)
    math(EXPR group "${place} * ((${count} + ${GROUP_SIZE} - 1) / ${GROUP_SIZE}) / ${count}")
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${target}_${group})
  endforeach()
endfunction()

# Common headers are compiled once. Even then, the JSON library costs each file half a second.
# So only the targets that use it get it.
set(WITH_JSON copier views daemon cli report sim_tool drivers_power drivers_openstack actors_tests openstack_tests)
add_compile_options(-pthread -D_FILE_OFFSET_BITS=64 ${FMT_FLAG})  # some libraries set these, and they change the headers
file(CONFIGURE OUTPUT empty.cpp CONTENT "")
foreach(headers headers headers_json)
  add_library(${headers} OBJECT EXCLUDE_FROM_ALL ${CMAKE_BINARY_DIR}/empty.cpp)
  target_precompile_headers(${headers} PRIVATE <algorithm> <array> <chrono> <deque> <filesystem>
    <functional> <map> <memory> <mutex> <optional> <set> <span> <sstream> <string> <thread> <variant> <vector>
    <fmt/format.h> <random>)
endforeach()
target_precompile_headers(headers_json PRIVATE <nlohmann/json.hpp>)
function(compile_quickly target)
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    return()
  endif()
  if(target IN_LIST WITH_JSON)
    set(json _json)
  endif()
  # g++ collects its garbage only after 1 GB. This saves a tenth of its time.
  target_compile_options(${target} PRIVATE -fpch-preprocess --param=ggc-min-heapsize=1000000)
  target_precompile_headers(${target} REUSE_FROM headers${json})
endfunction()

# One library a layer, and one a driver; what a layer may include is what it links to.
function(nemuri_library name folders)
  add_library(${name} STATIC)
  compile_together(${name} "${folders}")
  target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PUBLIC ${ARGN})
  compile_quickly(${name})
endfunction()

nemuri_library(reactor reactor PkgConfig::UV Threads::Threads)
set(ROOMS base api ports memory history inventory messages vm host migration repair pool energy policy reconciler controller)
list(TRANSFORM ROOMS PREPEND actors/)
nemuri_library(actors "actors;${ROOMS}" reactor nlohmann_json::nlohmann_json with::fmt)
nemuri_library(actors_agent actors/agent actors)
nemuri_library(views "actors/views;actors/commands;actors/broker" actors)
nemuri_library(drivers_os drivers/os actors with::spdlog PkgConfig::SYSTEMD PkgConfig::ZLIB)
nemuri_library(drivers_yaml drivers/yaml with::yaml-cpp)
nemuri_library(drivers_config drivers/config actors drivers_yaml)
nemuri_library(drivers_pki drivers/pki drivers_os OpenSSL::SSL)
nemuri_library(drivers_net drivers/net drivers_pki)
nemuri_library(drivers_redis "drivers/redis;drivers/redis/proxy" drivers_net with::hiredis)
nemuri_library(drivers_archive drivers/archive drivers_os)
nemuri_library(drivers_xml drivers/xml actors with::pugixml OpenSSL::Crypto)
nemuri_library(drivers_libvirt drivers/libvirt drivers_xml PkgConfig::LIBVIRT drivers_net)
nemuri_library(drivers_gateway drivers/gateway drivers_xml drivers_net PkgConfig::LIBVIRT)
nemuri_library(drivers_local drivers/local drivers_xml drivers_os)
nemuri_library(drivers_energy drivers/energy drivers_os)
nemuri_library(drivers_web drivers/web actors PkgConfig::MICROHTTPD)
include(drivers/web/embed_page.cmake)
embed_page(drivers_web drivers::web live_page ${CMAKE_SOURCE_DIR}/drivers/web/live/main.ts)
embed_page(drivers_web drivers::web plan_page ${CMAKE_SOURCE_DIR}/drivers/web/plan/main.ts)
embed_page(drivers_web drivers::web report_page ${CMAKE_SOURCE_DIR}/drivers/web/report/main.ts)
nemuri_library(drivers_http drivers/http reactor with::curl OpenSSL::SSL)
nemuri_library(drivers_openstack drivers/openstack actors drivers_http drivers_yaml)
nemuri_library(drivers_power drivers/power actors drivers_os drivers_http with::pugixml)
nemuri_library(agent tools/agent actors_agent drivers_redis drivers_xml
               PkgConfig::LIBVIRT PkgConfig::SYSTEMD)
target_link_libraries(agent PRIVATE PkgConfig::GNUTLS)
nemuri_library(copier tools/agent/copier agent)
nemuri_library(drivers_scenario drivers/sim/scenario drivers_config with::csv PkgConfig::ZLIB)
nemuri_library(drivers_sim drivers/sim drivers_scenario actors_agent)
nemuri_library(experiments tools/sim/experiments drivers_sim views)
nemuri_library(planning tools/sim/plan experiments)
nemuri_library(planners tools/sim/planners drivers_os)
nemuri_library(tools_base tools/base drivers_openstack drivers_config drivers_redis drivers_power)
nemuri_library(sim_tool tools/sim tools_base experiments planners report drivers_redis)
nemuri_library(sim_live tools/sim/live drivers_sim agent)
nemuri_library(doctor tools/cli/doctor tools_base drivers_libvirt with::fmt)
nemuri_library(daemon tools/daemon views drivers_libvirt drivers_gateway drivers_local drivers_power
               drivers_openstack drivers_energy drivers_archive drivers_web sim_live sim_tool planning)
nemuri_library(cli "tools/cli;tools/cli/setup;tools/cli/replay;tools/cli/plan" daemon doctor)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS tests/scenarios/day/scenario.yaml)
file(READ tests/scenarios/day/scenario.yaml DEMO_SCENARIO)
configure_file(tools/cli/demo_scenario.cpp.in demo_scenario.cpp @ONLY)
target_sources(cli PRIVATE ${CMAKE_BINARY_DIR}/demo_scenario.cpp)
nemuri_library(agent_command_line tools/agent/command_line copier CLI11::CLI11)
nemuri_library(command_line tools/cli/command_line cli agent_command_line)

add_executable(nemuri main.cpp)
target_link_libraries(nemuri PRIVATE command_line)
compile_quickly(nemuri)
target_compile_definitions(sim_tool PUBLIC NEMURI_VERSION="${PROJECT_VERSION}")

add_executable(nemuri-agent tools/agent/main.cpp)
target_link_libraries(nemuri-agent PRIVATE agent_command_line)
compile_quickly(nemuri-agent)
target_compile_definitions(agent_command_line PUBLIC NEMURI_VERSION="${PROJECT_VERSION}")

include(tools/dist/install.cmake)
add_subdirectory(tools/sim/report)
add_subdirectory(tools/dev/benchmarks EXCLUDE_FROM_ALL)
enable_testing()
add_subdirectory(tests)
