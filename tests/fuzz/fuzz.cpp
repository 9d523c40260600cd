// Feeds random bytes to the parsers of nemuri. libFuzzer makes the bytes, and starts from the files
// in corpus/TARGET. The environment variable FUZZ names the target; `tools/test fuzz` runs
// all of them.
#include <hiredis/hiredis.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdlib>
#include <map>
#include <nlohmann/json.hpp>
#include <sstream>

#include "actors/controller/replay.h"
#include "actors/controller/tables.h"
#include "actors/messages/host_record.h"
#include "drivers/config/config.h"
#include "drivers/local/line_client.h"
#include "drivers/power/ipmi_driver.h"
#include "drivers/power/meter_source.h"
#include "drivers/power/redfish.h"
#include "drivers/power/wsman.h"
#include "drivers/redis/protocol.h"
#include "drivers/redis/wire.h"
#include "drivers/sim/scenario/trace.h"
#include "drivers/xml/capabilities_xml.h"
#include "drivers/xml/domain_resources.h"
#include "drivers/xml/domain_xml.h"
#include "drivers/xml/screens_xml.h"
#include "reactor/invariant.h"
#include "tests/gateway/fake_broker.h"
#include "tools/cli/replay/journal_source.h"
#include "tools/daemon/requests.h"
#include "tools/sim/experiments/simulation.h"

namespace {

using Text = std::string_view;

// Whatever a decoder accepts must survive being written and read again.
template <class T>
void check_again(const reactor::Result<T>& read, drivers::redis::Fields (*encode)(const T&),
                 reactor::Result<T> (*decode)(const drivers::redis::Value&)) {
  if (read.ok()) INVARIANT(decode(drivers::redis::as_value(encode(read.value()))).ok());
}

// What a client sends to the gate, in pieces.
void command(Text text) {
  constexpr std::size_t kPiece = 7;
  drivers::redis::CommandReader reader;
  for (std::size_t at = 0; at < text.size(); at += kPiece) {
    reader.feed(text.substr(at, kPiece));
    const auto words = reader.next();
    if (!words.ok()) return;
    drivers::redis::is_agent_command(words.value());
  }
}

// An entry of a stream. The first line is its id, and each other line is a field or a text.
void redis(Text text) {
  using namespace drivers::redis;
  std::vector<redisReply> words;
  while (!text.empty()) {
    const std::size_t length = std::min(text.find('\n'), text.size());
    redisReply& word = words.emplace_back();
    word.type = REDIS_REPLY_STRING;
    word.str = const_cast<char*>(text.data());
    word.len = length;
    text.remove_prefix(std::min(length + 1, text.size()));
  }
  if (words.empty()) return;
  const auto array = [](std::vector<redisReply*>& items) {
    redisReply reply{};
    reply.type = REDIS_REPLY_ARRAY;
    reply.elements = items.size();
    reply.element = items.data();
    return reply;
  };
  std::vector<redisReply*> items;
  for (std::size_t i = 1; i < words.size(); ++i)
    items.push_back(&words[i]);
  redisReply fields = array(items);
  std::vector<redisReply*> parts{words.data(), &fields};
  redisReply entry = array(parts);
  std::vector<redisReply*> entries{&entry};
  const redisReply list = array(entries);
  ReadBatch read{{"h1"}};
  read_stats(list, read);
  (void)parse_entries(to_value(list));
  const Value value = to_value(fields);
  check_again<actors::ports::HostSample>(decode_stats(value), encode_stats, decode_stats);
  for (const auto& item : value.items)
    actors::tables::moves({{"vm", item.text}});
  check_again(decode_info(value), encode_info, decode_info);
  check_again(decode_command(value), encode_command, decode_command);
  check_again(decode_reply(value), encode_reply, decode_reply);
}

// What `nemuri replay --file` reads, up to the state of a reconciler.
void journal(Text text) {
  const int file = memfd_create("journal", MFD_CLOEXEC);
  INVARIANT(write(file, text.data(), text.size()) == std::ssize(text));
  const auto source = tools::cli::open_file("/proc/self/fd/" + std::to_string(file));
  close(file);
  if (!source.ok()) return;
  for (auto next = source.value()->next(); next.ok() && next.value();
       next = source.value()->next()) {
    const auto entry = actors::read_entry(next.value()->fields);
    if (!entry.ok()) continue;
    for (const actors::Input& input : entry.value().inputs)
      if (const auto* stats = std::get_if<actors::input::Stats>(&input))
        (void)next.value()->samples(*stats);
    INVARIANT(actors::read_entry(actors::to_fields(entry.value())).ok());
    if (entry.value().state) (void)actors::Replay{}.feed(entry.value());
  }
}

// A client of the socket that sends these bytes and then no more.
void socket(Text text) {
  using namespace drivers::local;
  static reactor::Loop loop;
  static const TailLog log{0};
  std::array<int, 2> ends{};
  INVARIANT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) == 0);
  INVARIANT(write(ends[0], text.data(), text.size()) == std::ssize(text));
  shutdown(ends[0], SHUT_WR);
  reactor::Owned<uv_pipe_t> pipe{new uv_pipe_t{}};
  uv_pipe_init(loop.uv(), pipe.get(), 0);
  uv_pipe_open(pipe.get(), ends[1]);
  reactor::Budget budget;
  std::unique_ptr<LineClient> client;
  const LineClient::Setting setting{loop,
                                    log,
                                    {},
                                    0,
                                    4'096,
                                    budget,
                                    [](const std::string& request) { return request; },
                                    {},
                                    [&client](LineClient&) { client.reset(); }};
  client = std::make_unique<LineClient>(setting, std::move(pipe));
  for (std::size_t read = 0; client && read <= text.size(); read += 1'024)
    uv_run(loop.uv(), UV_RUN_NOWAIT);
  client.reset();
  uv_run(loop.uv(), UV_RUN_NOWAIT);
  close(ends[0]);
}

// Each line is a command of an operator. The real controller carries it out on simulated hosts.
void request(Text text) {
  static const auto scenario = std::get<drivers::sim::Scenario>(drivers::sim::read_scenario(R"(
length: 1h
link: {bandwidth_mb_s: 120}
hosts:
  - {name: h1, role: warehouse, cores: 2, memory: 8GiB}
  - {name: h2, role: server, cores: 2, memory: 8GiB, asleep: true}
vms:
  - {name: a, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 1%}]}
  - {name: b, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 90%}]})"));
  experiments::Simulation run{scenario, {.journal = false, .definitions = true}};
  const actors::EnergyAccounts accounts{{}};
  tools::daemon::Requests requests{run.loop(), run.controller(), accounts,
                                   [] { return actors::api::ControlPlane{}; }};
  std::istringstream lines{std::string{text}};
  std::string line;
  for (int i = 0; i < 10 && std::getline(lines, line); ++i) {
    run.run_until(run.loop().now() + reactor::Duration{11'000});
    requests.answer(line, true);
  }
  run.run_until(run.loop().now() + reactor::Duration{1'000});
}

// Answers of BMCs and watt meters.
void power(Text text) {
  drivers::power::reading_in(text, {});
  drivers::power::reading_in(text, {.metric = "srv1"});
  drivers::power::reading_in(text, {.json = "/w/0"});
  const auto system = drivers::power::redfish::read_system(text);
  if (system.ok()) (void)drivers::power::redfish::choose(system.value());
  drivers::power::redfish::read_root(text);
  (void)drivers::power::redfish::only_system(text);
  drivers::power::redfish::read_action_info(text);
  drivers::power::redfish::read_chassis("/chassis", text);
  drivers::power::redfish::read_reading(text);
  drivers::power::redfish::explain(400, text);
  (void)drivers::power::wsman::read_power_state(text);
  (void)drivers::power::wsman::read_power_state_change(text);
  const auto ipmi = drivers::power::bytes_of(std::string{text});
  drivers::power::reading_of_dcmi(ipmi);
  if (!ipmi.empty()) drivers::power::is_acpi_sleep(ipmi.front());
}

void trace(Text text) {
  for (const auto format :
       {drivers::sim::TraceFormat::planetlab, drivers::sim::TraceFormat::bitbrains})
    (void)drivers::sim::read_trace(text, format, "trace");
}

void wakes(Text text) {
  const actors::Duration ahead{1'700'000'000'000};
  const auto record = actors::SavedHost::read(text, ahead);
  if (!record) return;
  actors::power_profile({}, {}, record->record, {});
  INVARIANT(actors::SavedHost::read(record->to_text(ahead), ahead));
}

void xml(Text text) {
  drivers::xml::read_domain(text, "<cpu/>");
  drivers::xml::read_resources(text);
  drivers::xml::read_consoles(text);
  drivers::xml::with_own_screens(drivers::xml::with_screens_at(std::string{text}, {"/a", ""}));
  drivers::xml::read_capabilities(text);
}

// The bytes are a client's calls, and also a host's answers.
void rpc(Text text) {
  using namespace drivers::gateway;
  FakeBroker broker;
  reactor::Loop loop;
  Gateway gateway{loop, broker, ""};
  std::array<int, 2> ends{};
  socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data());
  const reactor::Fd client{ends[1]};
  gateway.add_client(ClientRole::admin, ends[0]);
  send(client.get(), text.data(), text.size(), 0);
  for (int turn = 0; turn < 3; ++turn) {
    uv_run(loop.uv(), UV_RUN_NOWAIT);
    gateway.poll();
  }
  Directory directory{broker};
  const Message answer{proc::domain_event_callback_lifecycle, std::string{text}, Type::reply,
                       Status::error};
  directory.join_stats(broker.all, {{{"h1"}, answer}}, true);
  directory.translate(answer.body, {});
  is_of_migration(answer, false);
  fault_in(answer);
}

const std::map<Text, void (*)(Text)> kTargets{
    {"command", command}, {"config", [](Text text) { drivers::config::read(text); }},
    {"journal", journal}, {"power", power},
    {"redis", redis},     {"request", request},
    {"rpc", rpc},         {"scenario", [](Text text) { drivers::sim::read_scenario(text); }},
    {"socket", socket},   {"trace", trace},
    {"wakes", wakes},     {"xml", xml}};

void (*target)(Text) = nullptr;

}  // namespace

extern "C" int LLVMFuzzerInitialize(const int* /*count*/, char*** arguments) {
  const char* const name = std::getenv("FUZZ");
  if (name != nullptr && kTargets.contains(name)) {
    target = kTargets.at(name);
    std::fprintf(stderr, "To repeat a crash: FUZZ=%s %s FILE\n", name, **arguments);
    return 0;
  }
  std::fputs("FUZZ names no target; they are the folders of tests/fuzz/corpus\n", stderr);
  std::exit(2);
}

extern "C" int LLVMFuzzerTestOneInput(const char* data, std::size_t size) {
  target({data, size});
  return 0;
}
