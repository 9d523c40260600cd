// report.html: one page that holds its data, its scripts and its chart library, and needs nothing
// else: no network, no other file. Its parts are in page/, put together at build time.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "tools/sim/report/report.h"

namespace report {

std::string page(const Report& report);

// Writes a report as JSON for the page's scripts (page/data.ts). To save space, hosts and VMs
// without a shown name are summed, and series of numbers are stored as differences.
nlohmann::ordered_json page_data(const Report& report);

// The page without its data, made at build time by drivers/web/embed_page.cmake from page/ and
// Debian's dygraphs.
std::string_view embedded_page();

}  // namespace report
