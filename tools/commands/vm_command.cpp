// What operators do with a VM: create, migrate, start, stop.
#include <cstdio>
#include <fstream>
#include <memory>
#include <optional>

#include "actors/ports/facts.h"
#include "actors/ports/json.h"
#include "drivers/xml/domain_xml.h"
#include "tools/commands/line_text.h"
#include "tools/commands/options.h"
#include "tools/commands/socket_client.h"

namespace commands {

using actors::Json;

namespace {

/// The exit code of a command, if this line of the tail ends it.
using Ended = std::optional<int> (*)(const Json& line, const Json& answer);

struct VmOptions {
  std::string socket{}, vm{}, host{}, file{};
  bool now = false, no_wait = false;
};

// Shows the tail of the VM until the command has ended.
int follow(const char* command, const VmOptions& options, Json request, Ended ended) {
  auto tail = open_tail(command_socket(options.socket));
  if (!tail.ok()) return fail(command, tail.error().detail);
  SocketClient socket = std::move(tail).value();
  request["op"] = command;
  if (!options.host.empty()) request["to"] = options.host;
  const auto answer = socket.ask(request);
  if (!answer.ok()) return fail(command, answer.error().detail);
  if (request.contains("xml")) std::puts(answer.value().value("host", "").c_str());
  if (options.no_wait) return 0;
  const std::string id = answer.value().value("id", "");
  while (true) {
    const auto text = socket.read_line();
    if (!text.ok() || !text.value())
      return fail(command, "the controller has ended; see nemuri status when it runs again");
    const Json line = actors::parse_json(*text.value());
    if (line.is_discarded() || line.value("type", "") != "change" || !is_about(line, id, ""))
      continue;
    std::puts(to_terminal(line, false).c_str());
    std::fflush(stdout);
    if (const auto code = ended(line, answer.value())) return *code;
  }
}

std::optional<int> has_moved(const Json& line, const Json& answer) {
  const std::string state = line.value("actor", "") == "vm" ? line.value("to", "") : "";
  if (state != "resting" && state != "unmanaged" && state != "gone") return std::nullopt;
  return line.value("host", "") == answer.value("to", "") ? 0 : kFailed;
}

std::optional<int> has_started(const Json& line, const Json& /*answer*/) {
  if (line["reason"]["code"] == "not_started") return kFailed;
  return line["reason"]["code"] == "start_done" ? std::optional{0} : std::nullopt;
}

// A VM that somebody migrates is also gone from its host, but it still runs.
std::optional<int> has_stopped(const Json& line, const Json& /*answer*/) {
  const bool left = line["reason"]["detail"] == words_of(actors::ports::Ending::migrated);
  if (line["reason"]["code"] == "not_stopped" || left) return kFailed;
  return line.value("to", "") == "gone" ? std::optional{0} : std::nullopt;
}

std::string read_file(const std::string& path) {
  std::ifstream file{path};
  return {std::istreambuf_iterator<char>{file}, {}};
}

int create(const char* command, const VmOptions& options) {
  const std::string xml = read_file(options.file);
  if (!drivers::xml::read_domain(xml))
    return fail(command, options.file + " is no definition of a VM in libvirt's XML", kBadUsage);
  std::string uuid;
  std::ifstream{"/proc/sys/kernel/random/uuid"} >> uuid;
  return follow(command, options, {{"xml", drivers::xml::with_uuid(xml, uuid)}}, has_started);
}

CLI::App* add(CLI::App& app, const char* name, const char* what, const char* footer,
              VmOptions& options) {
  CLI::App* command = app.add_subcommand(name, what);
  command->footer(footer);
  command->add_option("--socket", options.socket, "Socket of `nemuri run`");
  return command;
}

/// The same for a command about a VM that exists.
CLI::App* add_for_vm(CLI::App& app, const char* name, const char* what, const char* footer,
                     VmOptions& options) {
  CLI::App* command = add(app, name, what, footer, options);
  command->add_option("vm", options.vm, "Name or UUID of the VM")->required();
  command->add_flag("--no-wait", options.no_wait, "Do not wait until it is done");
  return command;
}

}  // namespace

void add_migrate(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<VmOptions>();
  CLI::App* command = add_for_vm(
      app, "migrate", "Moves a VM to another host",
      "Examples: nemuri migrate web1 srv2\n"
      "          nemuri migrate web1\n"
      "nemuri wakes the host if it sleeps. The VM then stays there for power.after_hand.",
      *options);
  command->add_option("host", options->host, "Host to which it moves; default: nemuri chooses one");
  command->callback([options, &exit_code] {
    exit_code = follow("migrate", *options, {{"name", options->vm}}, has_moved);
  });
}

void add_start(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<VmOptions>();
  CLI::App* command = add_for_vm(
      app, "start", "Starts a VM that is shut off",
      "Example: nemuri start web1\n"
      "nemuri starts the VM on the host where it ran last, and wakes this host if it sleeps.\n"
      "It refuses if the VM might be running, for example while a host does not answer.",
      *options);
  command->callback([options, &exit_code] {
    exit_code = follow("start", *options, {{"name", options->vm}}, has_started);
  });
}

void add_stop(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<VmOptions>();
  CLI::App* command = add_for_vm(app, "stop", "Shuts a VM down",
                                 "Examples: nemuri stop web1\n"
                                 "          nemuri stop --now web1\n"
                                 "The command waits until the VM is off. If the guest does not "
                                 "react, press Ctrl-C and use --now.",
                                 *options);
  command->add_flag("--now", options->now, "Do not ask the guest: like pulling the power cord");
  command->callback([options, &exit_code] {
    exit_code =
        follow("stop", *options, {{"name", options->vm}, {"at_once", options->now}}, has_stopped);
  });
}

void add_create(CLI::App& app, int& exit_code) {
  for (const bool only_place : {false, true}) {
    auto options = std::make_shared<VmOptions>();
    CLI::App* command =
        only_place ? add(app, "place", "Prints the host on which nemuri would create a VM",
                         "Example: nemuri place web1.xml\n"
                         "For tools that create VMs themselves. Changes nothing.",
                         *options)
                   : add(app, "create", "Creates a VM and starts it",
                         "Examples: nemuri create web1.xml\n"
                         "          nemuri create --on srv2 web1.xml\n"
                         "nemuri wakes a host if no awake host has room. Create the disks before.",
                         *options);
    command->add_option("file", options->file, "Definition of the VM in libvirt's XML")
        ->required()
        ->check(CLI::ExistingFile);
    command->add_option("--on", options->host, "Host; default: nemuri chooses one");
    options->no_wait = only_place;
    if (!only_place) command->add_flag("--no-wait", options->no_wait, "Do not wait until it runs");
    command->callback(
        [=, &exit_code] { exit_code = create(command->get_name().c_str(), *options); });
  }
}

}  // namespace commands
