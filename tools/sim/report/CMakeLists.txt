# The page of `nemuri sim`.
nemuri_library(report . nlohmann_json::nlohmann_json)
embed_page(report report embedded_page ${CMAKE_CURRENT_SOURCE_DIR}/page/main.ts)
