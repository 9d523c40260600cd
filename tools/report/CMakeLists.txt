# The page of `nemuri sim`.
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
add_library(report STATIC ${sources})
compile_quickly(report)
embed_page(report report ${CMAKE_CURRENT_SOURCE_DIR}/page/report.html data.js format.js figures.js causes.js
           seeds.js charts.js pictures.js cpu.js main.js)
target_include_directories(report PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(report PUBLIC nlohmann_json::nlohmann_json)
