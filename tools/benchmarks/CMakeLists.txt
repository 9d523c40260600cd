# Benchmarks, by Google Benchmark; not part of a normal build. tools/bench builds and runs them.
find_package(benchmark QUIET)
function(nemuri_benchmark name)
  if(benchmark_FOUND)
    add_executable(${name} ${name}.cpp)
    target_link_libraries(${name} PRIVATE ${ARGN} benchmark::benchmark)
  endif()
endfunction()

nemuri_benchmark(ingest_bench drivers_redis)
nemuri_benchmark(sim_bench experiments)
nemuri_benchmark(replay_bench experiments)
nemuri_benchmark(plan_bench experiments views)
