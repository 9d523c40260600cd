#include "drivers/redis/wire.h"

#include <set>

#include "actors/ports/json.h"
#include "drivers/redis/flat.h"
#include "drivers/redis/text.h"

namespace drivers::redis {

template <>
inline constexpr std::size_t kLongest<std::optional<actors::ports::Probe>> =
    2 * actors::ports::kLongestProbe;
template <>
inline constexpr std::size_t kLongest<std::optional<actors::ports::ProbeResult>> =
    8 * actors::ports::kLongestProbe;

namespace {

using namespace actors::ports;
using actors::kMostAmount;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

constexpr const char* kLongestHello = "8388608";  // bytes of memory in Redis

// KEYS: a host's hash. ARGV: its largest allowed size. Returns 0 if the hash is larger.
constexpr const char* kReadHello = R"(
local long = redis.call('HLEN', KEYS[1]) > 100 or
  (redis.call('MEMORY', 'USAGE', KEYS[1], 'SAMPLES', '0') or 0) > tonumber(ARGV[1])
return long and 0 or redis.call('HGETALL', KEYS[1]))";

Error malformed(std::string_view what, std::string_view where) {
  return {Errc::malformed, std::string{what} + ": " + std::string{where}};
}

bool amount_ok(std::int64_t count) {
  return count >= 0 && count <= kMostAmount;
}

// Checks what the generic reader (flat.h) cannot check.
std::string fault_of(const InventoryVm& vm) {
  const std::string where = "vms: " + vm.vm.text() + ": ";
  if (vm.name.empty() || !is_text(vm.name)) return where + "name: empty or not printable";
  if (vm.vcpus < 1 || vm.vcpus > kMostVcpus) return where + "vcpus: " + std::to_string(vm.vcpus);
  if (!amount_ok(vm.max_memory.count)) return where + "max_memory_kib: out of range";
  if (vm.unmovable && !is_text(*vm.unmovable)) return where + "unmovable: not printable";
  if (vm.attachments && std::max(vm.attachments->blockers.size(), vm.attachments->backends.size()) >
                            Attachments::kMost)
    return where + "attachments: too many";
  return {};
}

bool good(const HostFacts& facts) {
  constexpr std::int64_t kMostPort = 65'535;
  return facts.version >= 1 && is_text(facts.qemu_user) &&
         std::ranges::all_of(facts.duties, is_text) && facts.first_port >= 1 &&
         facts.last_port >= facts.first_port && facts.last_port <= kMostPort;
}

std::string fault_of(const HostHello& hello) {
  if (hello.vms.size() > kMostVms) return "vms: " + std::to_string(hello.vms.size()) + " VMs";
  if (hello.capacity.count < 1 || hello.capacity.count > kMostMcores)
    return "capacity_mcores: " + std::to_string(hello.capacity.count);
  if (hello.cores && (*hello.cores < 1 || *hello.cores > kMostVcpus))
    return "cores: " + std::to_string(*hello.cores);
  if (!is_address(hello.address)) return "address: neither an IP address nor a host name";
  if (!hello.migration_address.empty() && !is_address(hello.migration_address))
    return "migration_address: neither an IP address nor a host name";
  std::set<actors::VmId> seen;
  for (const InventoryVm& vm : hello.vms) {
    if (std::string fault = fault_of(vm); !fault.empty()) return fault;
    if (!seen.insert(vm.vm).second) return "vms: twice there: " + vm.vm.text();
  }
  return {};
}

}  // namespace

Fields encode_order(const Order& order) {
  return flatten(order);
}

Result<Order> decode_order(const Value& fields) {
  auto order = unflatten<Order>(fields, "order");
  if (order.ok() && order.value().of && !is_stream_id(order.value().of->text))
    return malformed("order", "of: no entry id: " + order.value().of->text);
  const bool names_vm = order.ok() && order.value().vm.has_value();
  if (order.ok() && names_vm != (order.value().kind == OrderKind::end_incoming))
    return malformed("order", "vm: of an end_incoming, and only there");
  if (order.ok() && order.value().probe.has_value() != (order.value().kind == OrderKind::probe))
    return malformed("order", "probe: missing, not understood, or in another kind of order");
  return order;
}

Fields encode_reply(const Reply& reply) {
  Fields fields = flatten(reply);
  if (reply.order.text.empty()) fields[1].second = "-";
  return fields;
}

Result<Reply> decode_reply(const Value& fields) {
  auto read = unflatten<Reply>(fields, "reply");
  if (!read.ok()) return read;
  Reply reply = read.value();
  if (reply.order.text == "-" && reply.kind == ReplyKind::resumed) reply.order.text.clear();
  if (!reply.order.text.empty() && !is_stream_id(reply.order.text))
    return malformed("reply", "order: no entry id: " + reply.order.text);
  return reply;
}

Fields encode_hello(const HostHello& hello) {
  return flatten(hello);
}

std::vector<std::string> ask_for_hello(const std::string& key) {
  return {"EVAL", kReadHello, "1", key, kLongestHello};
}

Result<HostHello> decode_hello(const Value& fields) {
  if (fields.kind == Value::Kind::integer)
    return malformed("host hash", "longer than any agent writes");
  if (fields.items.empty()) return Error{Errc::refused, "the agent has never sent its host info"};
  auto hello = unflatten<HostHello>(fields, "host hash");
  if (!hello.ok()) return hello;
  const std::string fault = fault_of(hello.value());
  if (!fault.empty()) return malformed("host hash", fault);
  HostHello out = std::move(hello).value();
  if (out.facts && !good(*out.facts)) out.facts.reset();
  return out;
}

}  // namespace drivers::redis
