# The page of `nemuri sim`.
nemuri_library(report . nlohmann_json::nlohmann_json)
embed_page(report report ${CMAKE_CURRENT_SOURCE_DIR}/page/report.html data.js format.js figures.js causes.js
           seeds.js charts.js pictures.js cpu.js main.js)
