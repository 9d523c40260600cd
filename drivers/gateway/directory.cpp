#include "drivers/gateway/directory.h"

#include <libvirt/libvirt.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "actors/base/text.h"
#include "drivers/xml/edits.h"
#include "drivers/xml/node_text.h"

namespace drivers::gateway {

using actors::ports::KeptDefinition;
using actors::ports::Reachability;

namespace {

// The VM of a failed host stays active. If it were shut off, tools would try to start it.
virDomainState state_of(const PoolVm& vm) {
  if (!vm.active) return VIR_DOMAIN_SHUTOFF;
  if (vm.reachability == Reachability::stopped) return VIR_DOMAIN_CRASHED;
  if (vm.reachability == Reachability::unreachable) return VIR_DOMAIN_NOSTATE;
  return vm.paused ? VIR_DOMAIN_PAUSED : VIR_DOMAIN_RUNNING;
}

std::uint32_t list_flag_of(virDomainState state) {
  if (state == VIR_DOMAIN_RUNNING) return VIR_CONNECT_LIST_DOMAINS_RUNNING;
  if (state == VIR_DOMAIN_PAUSED) return VIR_CONNECT_LIST_DOMAINS_PAUSED;
  if (state == VIR_DOMAIN_SHUTOFF) return VIR_CONNECT_LIST_DOMAINS_SHUTOFF;
  return VIR_CONNECT_LIST_DOMAINS_OTHER;
}

// `virsh dominfo` prints this.
Message failure_message(const PoolVm& vm) {
  const char* what = vm.reachability == Reachability::stopped ? " is off" : " does not answer";
  return Encoder{}
      .number(1)
      .text("its host " + vm.host.text + what + "; see nemuri status")
      .reply();
}

// Most flags come in pairs: the flag for "yes", and the next bit for "no".
bool passes(std::uint32_t flags, const PoolVm& vm, const KeptDefinition& kept) {
  const auto allows = [&](std::uint32_t group, std::uint32_t own) {
    return (flags & group) == 0 || (flags & own) != 0;
  };
  const auto pair = [&](std::uint32_t yes, bool is) {
    return allows(yes | yes << 1, is ? yes : yes << 1);
  };
  constexpr std::uint32_t kStates =
      VIR_CONNECT_LIST_DOMAINS_RUNNING | VIR_CONNECT_LIST_DOMAINS_PAUSED |
      VIR_CONNECT_LIST_DOMAINS_SHUTOFF | VIR_CONNECT_LIST_DOMAINS_OTHER;
  return allows(kStates, list_flag_of(state_of(vm))) &&
         pair(VIR_CONNECT_LIST_DOMAINS_ACTIVE, vm.active) &&
         pair(VIR_CONNECT_LIST_DOMAINS_PERSISTENT, kept.persistent || !vm.active) &&
         pair(VIR_CONNECT_LIST_DOMAINS_MANAGEDSAVE, vm.saved) &&
         pair(VIR_CONNECT_LIST_DOMAINS_AUTOSTART, kept.autostart) &&
         pair(VIR_CONNECT_LIST_DOMAINS_HAS_SNAPSHOT, kept.has_snapshots) &&
         pair(VIR_CONNECT_LIST_DOMAINS_HAS_CHECKPOINT, kept.has_checkpoints);
}

Message number_reply(std::uint64_t value) {
  return Encoder{}.number(value).reply();
}

/// Stands for "none" in any type: a count, an empty list, or no job.
Message zeros(std::size_t words) {
  return Encoder{}.raw(std::string(4 * words, '\0')).reply();
}

/// The procedure, the VM and the device of a call.
std::string key_of_counters(const Message& call) {
  Decoder in{call.body};
  const VmId vm = in.domain().vm;
  return Encoder{}.number(call.procedure).uuid(vm).raw(in.rest()).take();
}

Message read_metadata(Decoder in, const std::string& definition) {
  const std::uint32_t type = in.number();
  std::optional<std::string> found;
  if (type == VIR_DOMAIN_METADATA_ELEMENT)
    found = xml::metadata_in(definition, in.optional_text());
  else
    for (std::string& text :
         xml::texts_at(definition, type == VIR_DOMAIN_METADATA_TITLE ? "domain/title/text()"
                                                                     : "domain/description/text()"))
      found = std::move(text);
  return found ? Encoder{}.text(*found).reply()
               : failure(VIR_ERR_NO_DOMAIN_METADATA, "the VM has no such metadata");
}

std::optional<Message> read_vcpus(std::uint32_t flags, const std::string& definition) {
  if ((flags & ~std::uint32_t{VIR_DOMAIN_VCPU_CONFIG | VIR_DOMAIN_VCPU_MAXIMUM}) != 0)
    return std::nullopt;
  auto counts = xml::texts_at(definition, "domain/vcpu/@current");
  if (counts.empty() || (flags & VIR_DOMAIN_VCPU_MAXIMUM) != 0)
    counts = xml::texts_at(definition, "domain/vcpu/text()");
  if (counts.empty()) return std::nullopt;
  return number_reply(static_cast<std::uint64_t>(actors::to_number(counts[0]).value_or(1)));
}

/// `in` has the arguments after the domain.
std::optional<Message> read_from_definition(std::uint32_t procedure, Decoder in,
                                            const KeptDefinition& kept) {
  switch (procedure) {
    case proc::domain_get_xml_desc:
      return Encoder{}
          .text((in.number() & VIR_DOMAIN_XML_SECURE) != 0 ? kept.xml
                                                           : xml::without_secrets(kept.xml))
          .reply();
    case proc::domain_get_metadata: return read_metadata(in, kept.xml);
    case proc::domain_get_vcpus_flags: return read_vcpus(in.number(), kept.xml);
    case proc::domain_get_security_label: return Encoder{}.number(1).number(0).number(0).reply();
    case proc::domain_is_updated:
    case proc::domain_get_messages: return zeros(1);
    default: return std::nullopt;
  }
}

/// The typed parameters of one VM's statistics.
struct Figures {
  std::size_t count = 0;
  std::string bytes{};
};

Figures read_figures(Decoder& in, bool with_state) {
  Figures out;
  for (std::uint32_t left = in.number(); left > 0 && in.ok(); --left) {
    const std::string_view begin = in.rest();
    const bool is_state = in.text().starts_with("state.");
    const std::uint32_t type = in.number();
    if (type < VIR_TYPED_PARAM_INT || type > VIR_TYPED_PARAM_STRING) in.raw(SIZE_MAX);
    if (type == VIR_TYPED_PARAM_STRING)
      in.text();
    else
      in.raw(type >= VIR_TYPED_PARAM_LLONG && type <= VIR_TYPED_PARAM_DOUBLE ? 8 : 4);
    if (is_state && !with_state) continue;
    ++out.count;
    out.bytes += begin.substr(0, begin.size() - in.rest().size());
  }
  return out;
}

}  // namespace

Message no_such_vm(const std::string& name) {
  return failure(VIR_ERR_NO_DOMAIN,
                 "Domain not found: the pool has no VM " + actors::in_quotes(name));
}

void Directory::note_counters(const Message& call, const Message& reply) {
  constexpr std::size_t kMaxReplies = 65'536, kMaxBytes = 512;
  constexpr auto kWithCounters = std::to_array<std::uint32_t>(
      {proc::domain_get_info, proc::domain_block_stats, proc::domain_interface_stats});
  if (!std::ranges::contains(kWithCounters, call.procedure)) return;
  if (call.body.size() + reply.body.size() > kMaxBytes) return;
  if (counters_.size() >= kMaxReplies) counters_.clear();
  counters_[key_of_counters(call)] = reply.body;
}

std::uint64_t Directory::last_cpu_time(const Message& call) const {
  constexpr std::size_t kBytesBeforeCpuTime = 24;
  const auto last = counters_.find(key_of_counters(call));
  if (last == counters_.end()) return 0;
  Decoder in{last->second};
  in.raw(kBytesBeforeCpuTime);
  return in.hyper();
}

std::optional<Message> Directory::last_counters(const Message& call) const {
  if (const auto last = counters_.find(key_of_counters(call)); last != counters_.end())
    return Encoder{}.raw(last->second).reply();
  const auto unsupported = [](std::size_t counters) {  // each is -1, in 64 bits
    return Encoder{}.raw(std::string(8 * counters, '\xff')).reply();
  };
  switch (call.procedure) {
    case proc::domain_block_stats: return unsupported(5);
    case proc::domain_interface_stats: return unsupported(8);
    case proc::domain_memory_stats: return zeros(1);
    case proc::domain_block_stats_flags:
    case proc::domain_get_block_io_tune:
    case proc::domain_get_vcpus: return zeros(2);
    case proc::domain_get_cpu_stats: {
      // libvirt's library divides by the number of counters, unless it has asked for none.
      Decoder in{call.body};
      in.domain();
      return Encoder{}.number(0).number(in.number()).reply();
    }
    default: return std::nullopt;
  }
}

// A VM that no longer exists gives up its id.
std::uint32_t Directory::id_of(const VmId& vm) {
  constexpr std::uint32_t kIds = 99'991;  // a prime
  if (const auto known = ids_.find(vm); known != ids_.end()) return known->second;
  auto id = static_cast<std::uint32_t>((vm.high() ^ vm.low()) % kIds + 1);
  while (owners_.contains(id) && broker_.find(owners_.at(id)))
    id += kIds;
  ids_.erase(std::exchange(owners_[id], vm));
  return ids_[vm] = id;
}

Domain Directory::translate(Domain domain) {
  if (domain.id != Domain::kInactive) domain.id = id_of(domain.vm);
  return domain;
}

std::string Directory::translate(std::string xml, const VmId& vm) {
  constexpr std::string_view kId = " id='";
  const std::size_t at = xml.substr(0, xml.find('>')).find(kId), first = at + kId.size();
  if (at != std::string::npos)
    xml.replace(first, xml.find('\'', first) - first, std::to_string(id_of(vm)));
  return xml;
}

std::vector<PoolVm> Directory::select(std::uint32_t flags) const {
  static const KeptDefinition kUnread{};
  std::vector<PoolVm> out = broker_.vms();
  std::erase_if(out, [&](const PoolVm& vm) {
    const KeptDefinition* kept = broker_.definitions().find(vm.id);
    return !passes(flags, vm, kept != nullptr ? *kept : kUnread);
  });
  return out;
}

Message Directory::list(const Message& call) {
  if (call.procedure >= proc::domain_lookup_by_id && call.procedure <= proc::domain_lookup_by_uuid)
    return look_up(call);
  Decoder in{call.body};
  const std::size_t wanted = in.number();
  Encoder out;
  if (call.procedure == proc::connect_list_all_domains) {
    const std::vector<PoolVm> vms = select(in.number());
    out.number(wanted != 0 ? vms.size() : 0);
    for (const PoolVm& vm : vms)
      if (wanted != 0) out.domain(domain_of(vm));
    return out.number(vms.size()).reply();
  }
  const bool active = call.procedure == proc::connect_num_of_domains ||
                      call.procedure == proc::connect_list_domains;
  std::vector<PoolVm> vms =
      select(active ? VIR_CONNECT_LIST_DOMAINS_ACTIVE : VIR_CONNECT_LIST_DOMAINS_INACTIVE);
  if (call.procedure == proc::connect_num_of_domains ||
      call.procedure == proc::connect_num_of_defined_domains)
    return number_reply(vms.size());
  vms.resize(std::min(vms.size(), wanted));
  out.number(vms.size());
  for (const PoolVm& vm : vms)
    active ? out.number(id_of(vm.id)) : out.text(vm.name);
  return out.reply();
}

// Hosts that were set up apart may each have a VM with one name.
Message Directory::look_up(const Message& call) {
  Decoder in{call.body};
  if (call.procedure == proc::domain_lookup_by_uuid) {
    const VmId id = in.uuid();
    const auto vm = broker_.find(id);
    return vm ? Encoder{}.domain(domain_of(*vm)).reply() : no_such_vm(id.text());
  }
  const bool by_id = call.procedure == proc::domain_lookup_by_id;
  const std::string word = by_id ? std::to_string(in.number()) : actors::clean_name(in.text());
  std::vector<PoolVm> vms = broker_.vms();
  std::erase_if(vms, [&](const PoolVm& vm) {
    return by_id ? !vm.active || std::to_string(id_of(vm.id)) != word : vm.name != word;
  });
  if (vms.empty()) return no_such_vm(word);
  if (vms.size() == 1) return Encoder{}.domain(domain_of(vms[0])).reply();
  return failure(VIR_ERR_OPERATION_FAILED,
                 "several VMs have this name; give a UUID, such as " + vms[0].id.text());
}

std::optional<Message> Directory::read(const Message& call, const PoolVm& vm) {
  constexpr std::size_t kJobInfoWords = 23;
  if (call.procedure == proc::domain_get_messages && vm.active &&
      vm.reachability != Reachability::seen)
    return failure_message(vm);
  switch (call.procedure) {
    case proc::domain_get_state: return Encoder{}.number(state_of(vm)).number(0).reply();
    case proc::domain_is_active: return number_reply(vm.active ? 1 : 0);
    case proc::domain_has_managed_save_image: return number_reply(vm.saved ? 1 : 0);
    case proc::domain_get_os_type: return Encoder{}.text("hvm").reply();
    case proc::domain_get_job_info: return zeros(kJobInfoWords);
    case proc::domain_get_job_stats: return zeros(2);
    default: break;
  }
  const KeptDefinition* kept = broker_.definitions().find(vm.id);
  if (kept == nullptr) return std::nullopt;
  const auto memory = static_cast<std::uint64_t>(kept->summary.needs.memory.count);
  const auto none_unless = [](bool has, std::size_t words) {
    return has ? std::nullopt : std::optional{zeros(words)};
  };
  switch (call.procedure) {
    case proc::domain_get_autostart: return number_reply(kept->autostart ? 1 : 0);
    case proc::domain_is_persistent: return number_reply(kept->persistent ? 1 : 0);
    case proc::domain_get_max_memory: return Encoder{}.hyper(memory).reply();
    case proc::domain_get_info:
      return Encoder{}
          .number(state_of(vm))
          .hyper(memory)
          .hyper(memory)
          .number(static_cast<std::uint16_t>(kept->summary.vcpus))
          .hyper(vm.active ? last_cpu_time(call) : 0)
          .reply();
    case proc::domain_snapshot_num:
    case proc::domain_has_current_snapshot: return none_unless(kept->has_snapshots, 1);
    case proc::domain_list_all_snapshots: return none_unless(kept->has_snapshots, 2);
    case proc::domain_list_all_checkpoints: return none_unless(kept->has_checkpoints, 2);
    default: break;
  }
  Decoder in{call.body};
  in.domain();
  return vm.migrates ? std::nullopt : read_from_definition(call.procedure, in, *kept);
}

// Only a VM's own host may speak of it. The source of a migration would call it paused.
Message Directory::join_stats(const std::vector<PoolVm>& vms,
                              const std::map<HostId, Message>& replies, bool with_state) {
  constexpr std::size_t kMaxBytesOfVm = 256 << 10;
  // A client closes its connection at a longer one (VIR_NET_MESSAGE_PAYLOAD_MAX, virnetprotocol.x).
  constexpr std::size_t kMaxPayloadBytes = 33'554'408;
  std::map<VmId, Figures> figures;
  std::set<VmId> has_state;
  for (const auto& [host, reply] : replies) {
    Decoder in{reply.body};
    for (std::uint32_t left = in.number(); left > 0 && in.ok(); --left) {
      const auto vm = broker_.find(in.domain().vm);
      Figures read = read_figures(in, vm && !vm->migrates);
      if (!in.ok() || !vm || vm->host != host || read.bytes.size() > kMaxBytesOfVm) continue;
      figures[vm->id] = std::move(read);
      if (!vm->migrates) has_state.insert(vm->id);
    }
  }
  Encoder out;
  out.number(vms.size());
  for (const PoolVm& vm : vms) {
    const bool adds_state = with_state && !has_state.contains(vm.id);
    out.domain(domain_of(vm)).number(figures[vm.id].count + (adds_state ? 2 : 0));
    if (adds_state) {
      out.text("state.state").number(VIR_TYPED_PARAM_INT).number(state_of(vm));
      out.text("state.reason").number(VIR_TYPED_PARAM_INT).number(0);
    }
    out.raw(figures[vm.id].bytes);
  }
  Message joined = out.reply();
  if (joined.body.size() <= kMaxPayloadBytes) return joined;
  return failure(VIR_ERR_OPERATION_FAILED,
                 "the statistics of " + std::to_string(vms.size()) +
                     " VMs exceed libvirt's limit of 32 MiB for one answer; name fewer VMs, or ask "
                     "for fewer groups, as in `virsh domstats --cpu-total`");
}

}  // namespace drivers::gateway
