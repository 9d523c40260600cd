// What operators do with a VM: create, migrate, start, stop.
#include <cstdio>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "actors/base/json.h"
#include "actors/ports/facts.h"
#include "drivers/xml/domain_xml.h"
#include "reactor/fd.h"
#include "tools/cli/commands.h"
#include "tools/cli/line_text.h"
#include "tools/cli/socket_client.h"

namespace tools::cli {

using actors::Json;

namespace {

/// The exit code of a command, if this line of the tail ends it.
using Ended = std::optional<int> (*)(const Json& line, const Json& answer);

bool falls_silent(const Json& line, const std::string& host) {
  return line.value("actor", "") == "host" && line.value("name", "") == host &&
         line.value("to", "") == "unreachable";
}

// Sends the request, then prints the VM's lines of the tail until `ended` gives an exit code.
int follow(const char* command, const VmOptions& options, Json request, Ended ended) {
  auto tail = open_tail(command_socket(options.socket));
  if (!tail.ok()) return fail(command, tail.error().detail);
  SocketClient socket = std::move(tail).value();
  request["op"] = command;
  if (!options.host.empty()) request["to"] = options.host;
  std::vector<Json> first_lines;
  const auto answer = socket.ask(request, &first_lines);
  if (!answer.ok()) return fail(command, answer.error().detail);
  if (options.json)
    std::puts(actors::print_json(answer.value()).c_str());
  else if (request.contains("xml"))
    std::puts(answer.value().value("host", "").c_str());
  if (options.no_wait) return 0;
  const std::string id = answer.value().value("id", "");
  // Some may be older than the command, so they do not end it.
  for (const Json& line : first_lines)
    if (is_about(line, id, "")) std::puts(to_terminal(line, false).c_str());
  std::fflush(stdout);
  while (true) {
    const auto text = socket.read_line();
    if (!text.ok() || !text.value())
      return fail(command, "the controller has ended, or has too many clients; see nemuri status");
    const Json line = actors::parse_json(*text.value());
    if (line.is_discarded() || line.value("type", "") != "change") continue;
    if (!is_about(line, id, "") && !falls_silent(line, answer.value().value("host", ""))) continue;
    std::puts(to_terminal(line, false).c_str());
    std::fflush(stdout);
    if (const auto code = ended(line, answer.value())) return *code;
  }
}

std::optional<int> has_moved(const Json& line, const Json& answer) {
  const std::string state = line.value("actor", "") == "vm" ? line.value("to", "") : "";
  if (state == "gone") return kFailed;
  if (state != "running" && state != "unmanaged") return std::nullopt;
  return line.value("host", "") == answer.value("to", "") ? 0 : kFailed;
}

std::optional<int> has_started(const Json& line, const Json& /*answer*/) {
  if (line["reason"]["code"] == "not_started") return kFailed;
  return line["reason"]["code"] == "start_done" ? std::optional{0} : std::nullopt;
}

// A VM that somebody migrates is also gone from its host, but it still runs.
std::optional<int> has_stopped(const Json& line, const Json& answer) {
  const bool left = line["reason"]["detail"] == words_of(actors::ports::ShutoffReason::migrated);
  if (line["reason"]["code"] == "not_stopped" || left) return kFailed;
  if (line["reason"]["code"] == "runs_on_both")
    return fail("stop", "the VM now runs twice, and only one copy was told to stop");
  const std::string host = answer.value("host", "");  // empty: only a start was cancelled
  if (falls_silent(line, host))
    return fail("stop", host + " does not report, so the VM may still run; see nemuri status");
  if (line.value("to", "") != "gone") return std::nullopt;
  if (host.empty() || line.value("host", "") == host) return 0;
  return fail("stop", "a copy on another host has stopped, but the VM may still run on " + host);
}

int send_definition(const char* command, const VmOptions& options) {
  const auto file = reactor::read_file(options.file);
  if (!file.ok()) return fail(command, options.file + " " + file.error().detail, kBadUsage);
  const std::string& xml = file.value();
  if (!drivers::xml::read_domain(xml))
    return fail(command, options.file + " is no definition of a VM in libvirt's XML", kBadUsage);
  std::string uuid;
  std::ifstream{"/proc/sys/kernel/random/uuid"} >> uuid;
  return follow(command, options, {{"xml", drivers::xml::with_uuid(xml, uuid)}}, has_started);
}

}  // namespace

int create(const VmOptions& options) {
  return send_definition("create", options);
}

int place(const VmOptions& options) {
  return send_definition("place", options);
}

int migrate(const VmOptions& options) {
  return follow("migrate", options, {{"name", options.vm}}, has_moved);
}

int start(const VmOptions& options) {
  return follow("start", options, {{"name", options.vm}}, has_started);
}

int stop(const VmOptions& options) {
  return follow("stop", options, {{"name", options.vm}, {"at_once", options.now}}, has_stopped);
}

}  // namespace tools::cli
