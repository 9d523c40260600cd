# One test program for each layer or driver, from tests/<name>/*_test.cpp. The first ctest label of a test
# names its suite (tests/README.md). The suite `sanitizers` repeats the tests that also have the label `sanitize`.
set(CMAKE_UNITY_BUILD OFF)

add_library(test_main STATIC main.cpp)
target_link_libraries(test_main PUBLIC doctest::doctest)
target_compile_definitions(test_main PUBLIC NEMURI_SOURCE_DIR="${CMAKE_SOURCE_DIR}" DOCTEST_CONFIG_SUPER_FAST_ASSERTS)

# Compiles the test files of a folder together, GROUP_SIZE at a time (tests/together.awk): a quarter of the time.
function(together name out)
  file(GLOB rest CONFIGURE_DEPENDS ${name}/*_test.cpp)
  set(made)
  while(rest)
    list(SUBLIST rest 0 ${GROUP_SIZE} some)
    list(REMOVE_ITEM rest ${some})
    list(LENGTH rest left)
    set(file ${CMAKE_CURRENT_BINARY_DIR}/${name}_${left}.cpp)
    add_custom_command(OUTPUT ${file} DEPENDS ${some} together.awk VERBATIM
      COMMAND awk -f ${CMAKE_CURRENT_SOURCE_DIR}/together.awk ${some} > ${file})
    list(APPEND made ${file})
  endwhile()
  add_custom_target(${name}_together DEPENDS ${made})  # else it would wait for the libraries
  set(${out} ${made} PARENT_SCOPE)
endfunction()

add_custom_target(tests)       # the programs of the short run
add_custom_target(long_tests)  # those of the other suites
function(nemuri_tests name)  # NAME [SUITE suite] LIBRARY...
  cmake_parse_arguments(PARSE_ARGV 1 ARG "" SUITE "")
  together(${name} sources)
  add_executable(${name}_tests ${sources})
  target_link_libraries(${name}_tests PRIVATE test_main ${ARG_UNPARSED_ARGUMENTS})
  target_include_directories(${name}_tests PRIVATE ${CMAKE_SOURCE_DIR})
  compile_quickly(${name}_tests)
  if(ARG_SUITE)
    add_dependencies(long_tests ${name}_tests)
    set_target_properties(${name}_tests PROPERTIES EXCLUDE_FROM_ALL ON)  # it may need more packages
  else()
    add_dependencies(tests ${name}_tests)
    set(ARG_SUITE short)
  endif()
  add_test(NAME ${name} COMMAND ${name}_tests)
  set_tests_properties(${name} PROPERTIES LABELS "${ARG_SUITE};sanitize" TIMEOUT 600)
endfunction()

function(python_test name labels file)
  add_test(NAME ${name} COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/${file} -v ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" TIMEOUT 600
                       ENVIRONMENT "NEMURI=$<TARGET_FILE:nemuri>;PYTHONDONTWRITEBYTECODE=1")
endfunction()

nemuri_tests(reactor reactor)
nemuri_tests(actors experiments views)
target_sources(actors_tests PRIVATE actors/fixture.cpp actors/sim_cloud.cpp)
# Their events and facts name the fields that matter to the case.
target_compile_options(actors_tests PRIVATE -Wno-missing-field-initializers)
nemuri_tests(stored actors)
nemuri_tests(config drivers_config)
nemuri_tests(workload)
target_sources(workload_tests PRIVATE ${CMAKE_SOURCE_DIR}/tools/dev/workload/workload.cpp
               ${CMAKE_SOURCE_DIR}/tools/dev/workload/devices.cpp)
nemuri_tests(redis drivers_redis)
nemuri_tests(libvirt drivers_libvirt)
target_sources(libvirt_tests PRIVATE odd_libvirt.cpp)
if(SANITIZE STREQUAL "thread")
  target_sources(redis_tests PRIVATE visible_close.cpp)
  target_sources(libvirt_tests PRIVATE visible_close.cpp)
endif()
nemuri_tests(gateway drivers_gateway)
python_test(gateway_numbers tools gateway/numbers_test.py)
nemuri_tests(os drivers_os)
nemuri_tests(local drivers_local)
nemuri_tests(energy drivers_energy)
nemuri_tests(archive drivers_archive)
nemuri_tests(power SUITE power drivers_power PkgConfig::MICROHTTPD)
target_sources(power_tests PRIVATE power/ipmi_sim/sim_bmc.cpp)
# Loaded by ipmi_sim, which has no sanitizer.
add_library(bmc_commands MODULE EXCLUDE_FROM_ALL power/ipmi_sim/more_commands.cpp)
target_link_options(bmc_commands PRIVATE -fno-sanitize=all)
target_compile_options(bmc_commands PRIVATE -fno-sanitize=all)
add_dependencies(power_tests bmc_commands)
target_compile_definitions(power_tests PRIVATE NEMURI_PYTHON="/usr/bin/python3"
                           NEMURI_BMC_COMMANDS="$<TARGET_FILE:bmc_commands>")
# The doubles that they are tried against, checked by clients of others.
add_executable(wsman_messages power/wsman_messages.cpp)
target_link_libraries(wsman_messages PRIVATE drivers_power)
add_dependencies(long_tests wsman_messages)
add_test(NAME amt_double COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/power/amt_double_test.py -v)
add_test(NAME redfish_double COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/power/redfish_double_test.py -v)
set_tests_properties(amt_double redfish_double PROPERTIES LABELS power TIMEOUT 300 ENVIRONMENT
                     "WSMAN_MESSAGES=$<TARGET_FILE:wsman_messages>;PYTHONDONTWRITEBYTECODE=1")
foreach(name wol wake_command)
  python_test(power_${name} short power/${name}_test.py)
endforeach()
nemuri_tests(openstack SUITE commands drivers_openstack)
nemuri_tests(xml drivers_xml)
nemuri_tests(doctor doctor)
nemuri_tests(repair experiments)
nemuri_tests(logind agent)
nemuri_tests(copier copier)
nemuri_tests(agent agent)
target_sources(agent_tests PRIVATE odd_libvirt.cpp)
add_executable(agent_child agent/agent_child.cpp)
target_link_libraries(agent_child PRIVATE agent)
add_dependencies(agent_tests agent_child)
target_compile_definitions(agent_tests PRIVATE NEMURI_AGENT_CHILD="$<TARGET_FILE:agent_child>")
nemuri_tests(sim experiments views)
target_sources(sim_tests PRIVATE ${CMAKE_SOURCE_DIR}/tools/daemon/power_fit.cpp)
if(SANITIZE STREQUAL "")  # valgrind cannot run programs that have a sanitizer
  add_executable(run_fleet sim/run_fleet.cpp)
  target_link_libraries(run_fleet PRIVATE experiments)
  compile_quickly(run_fleet)
  add_dependencies(long_tests run_fleet)
  python_test(growth commands sim/growth_test.py)
  set_property(TEST growth APPEND PROPERTY ENVIRONMENT RUN_FLEET=$<TARGET_FILE:run_fleet>)
endif()
nemuri_tests(plan cli)
python_test(plan_command "short;sanitize" plan/command_test.py)
python_test(plan_running_pool commands plan/running_pool_test.py)
nemuri_tests(chaos SUITE commands experiments)
add_test(NAME chaos_seeds COMMAND nemuri sim --chaos 12 --seeds 1..100 --no-journal)
set_tests_properties(chaos_seeds PROPERTIES LABELS short)
nemuri_tests(sim_command SUITE commands sim_tool)
add_dependencies(sim_command_tests nemuri)
target_compile_definitions(sim_command_tests PRIVATE NEMURI_BINARY="$<TARGET_FILE:nemuri>")
set_tests_properties(actors chaos PROPERTIES TIMEOUT 1800)  # minutes of CPU under sanitizers
# These five then need many minutes of CPU. At most two run at a time, so that each has a core.
if(SANITIZE STREQUAL "address")
  set_tests_properties(actors sim_command PROPERTIES TIMEOUT 3600 RESOURCE_LOCK first_core COST 100)
  set_tests_properties(chaos repair sim PROPERTIES TIMEOUT 1800 RESOURCE_LOCK second_core COST 100)
endif()
python_test(sim_live "short;sanitize" sim_live/live_test.py)
python_test(sim_live_cost short sim_live/cost_test.py)
python_test(sim_live_commands commands sim_live/commands_test.py)
python_test(sim_cases short sim_command/goals_test.py Cases.test_short)
nemuri_tests(report SUITE commands report)

python_test(meters power power/meters_test.py)

# The live page in a browser.
python_test(web_page commands web/page_test.py)
python_test(web_failure commands web/failure_test.py)
python_test(web_large_pool commands web/large_pool_test.py)
python_test(web_outage commands web/outage_test.py)
python_test(pool_report commands report/pool_report_test.py)
python_test(web_dry_run commands web/dry_run_test.py)
# /metrics, the alert rules and the dashboard, with a real Prometheus.
python_test(web_prometheus power web/prometheus_test.py)

set_tests_properties(actors power redis web_page PROPERTIES COST 100)  # they take longest, so they start first
set_tests_properties(libvirt redis PROPERTIES ENVIRONMENT
                     "TSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/tsan.supp")

python_test(cli short cli/cli_test.py)
python_test(cli_tail short cli/tail_test.py Follow)
python_test(cli_power_cut "short;sanitize" cli/power_cut_test.py)
python_test(cli_power_cuts commands cli/power_cut_test.py -k random_damage)
set_property(TEST cli_power_cuts APPEND PROPERTY ENVIRONMENT NEMURI_CUTS=200)
python_test(cli_upgrade short cli/upgrade_test.py)
python_test(cli_disk short cli/disk_test.py)
python_test(cli_replay commands cli/replay_test.py)
python_test(cli_join short cli/setup_test.py -k joins_with_one_line)
python_test(cli_standby short cli/standby_test.py -k hands_over)
python_test(cli_standby_all commands cli/standby_test.py)
python_test(cli_cluster commands cli/cluster_test.py)
python_test(cli_setup commands cli/setup_test.py)
# Each join searches for primes, at times for five seconds of CPU. Beside five browsers, it would miss its limit.
set_tests_properties(cli_setup PROPERTIES RUN_SERIAL ON)
# Of the scripts in tools/, and of what tests/lab/ is made of: no lab is needed.
file(GLOB tools_tests RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS tools/*_test.py lab/soak/*_test.py)
foreach(tools_test ${tools_tests})
  get_filename_component(name ${tools_test} NAME_WE)
  string(REPLACE _test "" name ${name})
  python_test(tools_${name} short ${tools_test})
endforeach()

# Random input for each parser, for half a minute: one test for each folder of fuzz/corpus.
if(SANITIZE STREQUAL "fuzzer")
  set(commands cli/replay/file_source.cpp cli/replay/journal_source.cpp daemon/requests.cpp sim/journal_lines.cpp)
  list(TRANSFORM commands PREPEND ${CMAKE_SOURCE_DIR}/tools/)
  add_executable(fuzz fuzz/fuzz.cpp ${commands})
  target_link_libraries(fuzz PRIVATE experiments views drivers_xml drivers_power drivers_energy
                        drivers_gateway drivers_local drivers_redis -fsanitize=fuzzer)
  file(GLOB corpora CONFIGURE_DEPENDS fuzz/corpus/*)
  foreach(corpus ${corpora})
    get_filename_component(name ${corpus} NAME)
    file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/found/${name})
    add_test(NAME fuzz_${name} COMMAND fuzz -max_total_time=30 -timeout=10 -verbosity=0
             -exact_artifact_path=${CMAKE_BINARY_DIR}/crash_${name} ${CMAKE_BINARY_DIR}/found/${name} ${corpus})
    set_tests_properties(fuzz_${name} PROPERTIES LABELS fuzz PROCESSORS 3 ENVIRONMENT FUZZ=${name})
  endforeach()
endif()

# Emulated guests need much CPU, so nothing runs beside these tests.
function(guest_test name labels)
  add_test(NAME ${name} COMMAND ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" TIMEOUT 1800 RUN_SERIAL ON
                       ENVIRONMENT "NEMURI=$<TARGET_FILE:nemuri>;PYTHONDONTWRITEBYTECODE=1")
endfunction()

# Real S3: a guest that suspends, and its BMC. Not with sanitizers: the guest has little memory and time.
if(SANITIZE STREQUAL "")
  set(s3_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/s3/s3_test.py -v)
  guest_test(s3 power ${s3_test} ByTheController)
  guest_test(s3_orders power ${s3_test} ByOrders)
  guest_test(s5 power ${s3_test} WithoutS3)
endif()

# This program needs neither agent nor Redis, only hosts.
add_executable(lab_hypervisor_tests EXCLUDE_FROM_ALL lab/hypervisor_test.cpp)
target_link_libraries(lab_hypervisor_tests PRIVATE test_main drivers_libvirt)
target_include_directories(lab_hypervisor_tests PRIVATE ${CMAKE_SOURCE_DIR})
add_dependencies(long_tests lab_hypervisor_tests)
guest_test(lab_hypervisor lab lab_hypervisor_tests)

# The report page in a browser, with made-up data and with those of a real run.
add_executable(sample_page report/sample_page.cpp)
target_link_libraries(sample_page PRIVATE report)
add_dependencies(long_tests sample_page)
add_test(NAME report_page COMMAND /usr/bin/python3
         ${CMAKE_CURRENT_SOURCE_DIR}/report/page_in_browser_test.py -v)
set_tests_properties(report_page PROPERTIES LABELS commands TIMEOUT 600 ENVIRONMENT
                     "SAMPLE_PAGE=$<TARGET_FILE:sample_page>;NEMURI=$<TARGET_FILE:nemuri>;PYTHONDONTWRITEBYTECODE=1")

foreach(program test_main wsman_messages agent_child lab_hypervisor_tests sample_page)
  compile_quickly(${program})
endforeach()

# Whole pools under `nemuri run`; tests/lab/pool.py puts them together.
function(lab_suite suite)
  foreach(name ${ARGN})
    guest_test(lab_${name} ${suite} /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/lab/${name}_test.py -v)
    list(REMOVE_ITEM lab_tests ${name}_test.py)
  endforeach()
  set(lab_tests ${lab_tests} PARENT_SCOPE)
endfunction()
file(GLOB lab_tests RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/lab CONFIGURE_DEPENDS lab/*_test.py)
lab_suite(short thin_path)
lab_suite(lab alerts doctor last_night memory network_disks operator paper plan poweroff snapshots target_check wake watts)
lab_suite(migrations faults precopy resume takeover twice)
lab_suite(outages failover page recover redis)
lab_suite(hands hands)
lab_suite(disks copier local_disks disk_faults)
lab_suite(tools clients in_use placement screens shared_objects socket vm_state)
if(lab_tests)
  message(FATAL_ERROR "Add these tests to a suite: ${lab_tests}")
endif()
guest_test(lab_smoke lab ${CMAKE_CURRENT_SOURCE_DIR}/lab/lab_smoke.sh)
# Random faults; by hand for as long as you like (docs/lab.md).
guest_test(lab_soak outages ${CMAKE_SOURCE_DIR}/tools/lab soak --minutes 1.5 --seed 4)

guest_test(cloud cloud /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/cloud/cloud_test.py -v)
set_tests_properties(cloud PROPERTIES TIMEOUT 3600)

# These need the optimised build.
if(CMAKE_BUILD_TYPE STREQUAL Release)
  python_test(sim_goals sim sim_command/goals_test.py)
  python_test(plan_goals sim plan/goals_test.py)
  guest_test(package_install package ${CMAKE_CURRENT_SOURCE_DIR}/package/install_test.sh)
  guest_test(room room /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/room/room_test.py -v)
  guest_test(room_disks room_disks /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/room/disks_test.py -v)
  guest_test(swap swap /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/room/swap_test.py -v)
  guest_test(swap_jobs swap_jobs /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/room/swap_jobs_test.py -v)
  set_tests_properties(sim_goals plan_goals PROPERTIES TIMEOUT 1800)  # minutes of CPU
  set_tests_properties(room room_disks swap swap_jobs PROPERTIES TIMEOUT 10800)  # hours, under emulation
endif()
