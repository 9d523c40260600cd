#include "drivers/redis/wire.h"

#include <set>

#include "actors/base/json.h"
#include "drivers/redis/flat.h"
#include "drivers/redis/text.h"

namespace drivers::redis {

template <>
inline constexpr std::size_t kMax<std::optional<actors::ports::Probe>> =
    2 * actors::ports::kMaxProbeBytes;
template <>
inline constexpr std::size_t kMax<std::optional<actors::ports::ProbeResult>> =
    8 * actors::ports::kMaxProbeBytes;
template <>
inline constexpr std::size_t kMax<std::optional<actors::ports::MemoryPlan>> = 1 << 20;
template <>
inline constexpr std::size_t kMax<std::optional<actors::ports::DiskOrder>> =
    2 * actors::ports::kMaxProbeBytes;
template <>
inline constexpr std::size_t kMax<std::optional<actors::ports::DiskAnswer>> =
    2 * actors::ports::kMaxProbeBytes;
template <>
inline constexpr std::size_t kMax<std::optional<std::vector<actors::ports::DiskRecord>>> = 4 << 20;

namespace {

using namespace actors::ports;
using actors::kMaxAmount;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

constexpr const char* kMaxInfoBytes = "8388608";  // bytes of memory in Redis

// KEYS: a host's hash. ARGV: its largest allowed size. Returns 0 if the hash is larger.
constexpr const char* kReadInfo = R"(
local long = redis.call('HLEN', KEYS[1]) > 100 or
  (redis.call('MEMORY', 'USAGE', KEYS[1], 'SAMPLES', '0') or 0) > tonumber(ARGV[1])
return long and 0 or redis.call('HGETALL', KEYS[1]))";

Error malformed(std::string_view what, std::string_view where) {
  return {Errc::malformed, std::string{what} + ": " + std::string{where}};
}

bool amount_ok(std::int64_t count) {
  return count >= 0 && count <= kMaxAmount;
}

// Checks what the generic reader (flat.h) cannot check.
std::string fault_of(const InventoryVm& vm) {
  const std::string where = "vms: " + vm.vm.text() + ": ";
  if (vm.name.empty() || !is_text(vm.name)) return where + "name: empty or not printable";
  if (vm.vcpus < 1 || vm.vcpus > kMaxVcpus) return where + "vcpus: " + std::to_string(vm.vcpus);
  if (!amount_ok(vm.max_memory.count)) return where + "max_memory_kib: out of range";
  if (vm.unmovable && !is_text(*vm.unmovable)) return where + "unmovable: not printable";
  if (std::max({vm.attachments.blockers.size(), vm.attachments.backends.size(),
                vm.attachments.disks.size()}) > Attachments::kMax)
    return where + "attachments: too many";
  if (const auto& disks = vm.attachments.local_disks; disks && !amount_ok(disks->size.count))
    return where + "local_disks: out of range";
  return {};
}

bool good(const HostFacts& facts) {
  constexpr std::int64_t kMaxPort = 65'535;
  const auto is_witness = [](const actors::ports::Witness& one) {
    return is_address(one.address) && one.port >= 1 && one.port <= kMaxPort;
  };
  if (const auto& all = facts.witnesses;
      all && (all->size() > actors::ports::Witness::kMax || !std::ranges::all_of(*all, is_witness)))
    return false;
  if (const auto& layout = facts.memory_layout;
      layout && layout->pools.size() > actors::ports::MemoryLayout::kMaxPools)
    return false;
  if (facts.cpu_kind && !is_text(*facts.cpu_kind)) return false;
  const auto is_mount = [](const auto& one) { return is_text(one.first) && is_text(one.second); };
  if (const auto& all = facts.lost_mounts;
      all && (all->size() > HostFacts::kMaxLostMounts || !std::ranges::all_of(*all, is_mount)))
    return false;
  if (const auto& all = facts.lockless_mounts;
      all && (all->size() > HostFacts::kMaxLocklessMounts || !std::ranges::all_of(*all, is_text)))
    return false;
  if (const auto& all = facts.storage_pools;
      all && (all->size() > facts.objects.size() || !std::ranges::all_of(*all, is_text)))
    return false;
  if (const auto& all = facts.local_volumes;
      all && (all->size() > HostFacts::kMaxLocalVolumes || !std::ranges::all_of(*all, is_text)))
    return false;
  if (const auto& cpu = facts.cpu_power;
      cpu && !(is_text(cpu->frequency_driver) && is_text(cpu->governor) &&
               is_text(cpu->energy_preference) && is_text(cpu->idle_option) &&
               is_text(cpu->tuned_profile)))
    return false;
  const auto is_room = [](const auto& one) {
    return is_text(one.first) && amount_ok(one.second.count);
  };
  if (const auto& room = facts.copier; room && (room->folders.size() > DiskRoom::kMaxFolders ||
                                                !std::ranges::all_of(room->folders, is_room)))
    return false;
  if (facts.tls && !is_text(facts.tls->fault.value_or(""))) return false;
  return facts.version >= 1 && is_text(facts.qemu_user) &&
         std::ranges::all_of(facts.duties, is_text) &&
         std::ranges::all_of(
             facts.objects,
             [](const auto& one) { return is_text(one.first) && is_text(one.second); }) &&
         std::ranges::all_of(facts.services, is_text) && facts.first_port >= 1 &&
         facts.last_port >= facts.first_port && facts.last_port <= kMaxPort;
}

bool good(const std::vector<DiskRecord>& records) {
  const auto is_in_range = [](const DiskRecord& one) {
    constexpr DiskMove kMaxMove = DiskMove{1} << 52;
    return amount_ok(one.copy_size.count) && one.accepted >= 0 && one.accepted <= one.move &&
           one.move <= kMaxMove && is_text(one.peer.text);
  };
  return records.size() <= DiskRecord::kMax && std::ranges::all_of(records, is_in_range) &&
         std::ranges::adjacent_find(records, std::greater_equal{}, &DiskRecord::vm) ==
             records.end();
}

std::string fault_of(const HostInfo& info) {
  if (info.disks && !good(*info.disks)) return "disks: too many, unsorted, or out of range";
  if (info.vms.size() > kMaxVms) return "vms: " + std::to_string(info.vms.size()) + " VMs";
  if (info.autostart && info.autostart->size() > kMaxVms) return "autostart: too many VMs";
  if (info.uses.size() > VmUse::kMax) return "uses: too many";
  if (info.capacity.count < 1 || info.capacity.count > kMaxMcores)
    return "capacity_mcores: " + std::to_string(info.capacity.count);
  if (info.cores && (*info.cores < 1 || *info.cores > kMaxVcpus))
    return "cores: " + std::to_string(*info.cores);
  if (!is_address(info.address)) return "address: neither an IP address nor a host name";
  if (!info.migration_address.empty() && !is_address(info.migration_address))
    return "migration_address: neither an IP address nor a host name";
  std::set<actors::VmId> seen;
  for (const InventoryVm& vm : info.vms) {
    if (std::string fault = fault_of(vm); !fault.empty()) return fault;
    if (!seen.insert(vm.vm).second) return "vms: twice there: " + vm.vm.text();
  }
  return {};
}

}  // namespace

Fields encode_command(const AgentCommand& command) {
  return flatten(command);
}

Result<AgentCommand> decode_command(const Value& fields) {
  auto command = unflatten<AgentCommand>(fields, "command");
  if (command.ok() && command.value().of && !is_stream_id(command.value().of->text))
    return malformed("command", "of: no entry id: " + command.value().of->text);
  const bool needs_vm = command.ok() && (command.value().kind == CommandKind::end_incoming ||
                                         command.value().kind == CommandKind::end_autostart ||
                                         command.value().kind == CommandKind::judge_start);
  if (command.ok() && command.value().vm.has_value() != needs_vm)
    return malformed("command",
                     "vm: of an end_incoming, end_autostart or judge_start, and only there");
  if (command.ok() &&
      command.value().probe.has_value() != (command.value().kind == CommandKind::probe))
    return malformed("command", "probe: missing, not understood, or in another kind of command");
  if (command.ok() &&
      command.value().memory.has_value() != (command.value().kind == CommandKind::plan_memory))
    return malformed("command", "memory: missing, not understood, or in another kind of command");
  if (command.ok() &&
      command.value().disks.has_value() != (command.value().kind == CommandKind::disks))
    return malformed("command", "disks: missing, not understood, or in another kind of command");
  return command;
}

Fields encode_reply(const Reply& reply) {
  Fields fields = flatten(reply);
  if (reply.command.text.empty()) fields[1].second = "-";
  return fields;
}

Result<Reply> decode_reply(const Value& fields) {
  auto read = unflatten<Reply>(fields, "reply");
  if (!read.ok()) return read;
  Reply reply = read.value();
  if (reply.probe && reply.probe->uses.size() > VmUse::kMax)
    return malformed("reply", "uses: too many");
  if (reply.command.text == "-" &&
      (reply.kind == ReplyKind::resumed || reply.kind == ReplyKind::starting))
    reply.command.text.clear();
  if (!reply.command.text.empty() && !is_stream_id(reply.command.text))
    return malformed("reply", "command: no entry id: " + reply.command.text);
  return reply;
}

Fields encode_info(const HostInfo& info) {
  return flatten(info);
}

std::vector<std::string> ask_for_info(const std::string& key) {
  return {"EVAL", kReadInfo, "1", key, kMaxInfoBytes};
}

Result<HostInfo> decode_info(const Value& fields) {
  if (fields.kind == Value::Kind::integer)
    return malformed("host hash", "longer than any agent writes");
  if (fields.items.empty()) return Error{Errc::refused, "the agent has never sent its host info"};
  auto info = unflatten<HostInfo>(fields, "host hash");
  if (!info.ok()) return info;
  const std::string fault = fault_of(info.value());
  if (!fault.empty()) return malformed("host hash", fault);
  HostInfo out = std::move(info).value();
  if (out.facts && !good(*out.facts)) out.facts.reset();
  return out;
}

}  // namespace drivers::redis
