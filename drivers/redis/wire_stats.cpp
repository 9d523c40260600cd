// Encodes and decodes samples. Decoding is a hot path, so it allocates memory only for its result.
#include <hiredis/hiredis.h>

#include <algorithm>
#include <array>
#include <charconv>

#include "actors/base/text.h"
#include "drivers/redis/text.h"
#include "drivers/redis/wire.h"

namespace drivers::redis {

namespace {

using namespace actors::ports;
using actors::kMaxAmount;
using actors::Mcores;
using actors::VmId;
using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

constexpr std::string_view kVersion = "1";
constexpr std::size_t kHeader = 14;  ///< number of fields before the VMs
constexpr std::size_t kVmNumbers = 12, kVmNumbersWithoutGuest = 8;
constexpr std::string_view kPressure = "mem_pressure";  ///< optional, after the header

struct ValueFields {
  const std::vector<Value>& items;
  std::size_t size() const { return items.size(); }
  std::string_view operator[](std::size_t i) const { return items[i].text; }
};

struct ReplyFields {
  const redisReply& reply;
  std::size_t size() const { return reply.elements; }
  std::string_view operator[](std::size_t i) const {
    const redisReply& item = *reply.element[i];
    return item.type == REDIS_REPLY_STRING ? std::string_view{item.str, item.len}
                                           : std::string_view{};
  }
};

/// The upper limits of the numbers in a VM's field: CPU, vCPUs, memory, four I/O rates, CPU wait,
/// need, swapped memory, dirty rate, working set.
constexpr std::array<std::int64_t, kVmNumbers> kVmLimits{
    kMaxMcores, kMaxVcpus,  kMaxAmount, kMaxAmount, kMaxAmount, kMaxAmount,
    kMaxAmount, kMaxMcores, kMaxAmount, kMaxAmount, kMaxAmount, kMaxAmount};

// Ignores further words, because newer agents may add some.
bool read_numbers(std::string_view text, std::array<std::int64_t, kVmNumbers>& numbers) {
  const char *at = text.data(), *end = at + text.size();
  for (std::size_t i = 0; i < kVmNumbers; ++i) {
    if (at == end && i >= kVmNumbersWithoutGuest) break;
    if (at == end || *at == '-') return false;
    const auto [stop, error] = std::from_chars(at, end, numbers[i]);
    if (error != std::errc{} || (stop != end && *stop != ' ') || numbers[i] > kVmLimits[i])
      return false;
    at = stop == end ? end : stop + 1;
  }
  return true;
}

bool read_vm(std::string_view text, VmSample& vm) {
  std::array<std::int64_t, kVmNumbers> n{};
  if (!read_numbers(text, n) || n[1] < 1) return false;
  vm.use = {{n[0]}, {n[2]}, {n[7]}, {n[3], n[4], n[5], n[6]}};
  vm.guest = {{n[8]}, {n[9]}};
  vm.writes = {{n[10]}, {n[11]}};
  vm.vcpus = static_cast<std::int32_t>(n[1]);
  return true;
}

template <class List>
class StatsDecoder {
 public:
  explicit StatsDecoder(List list) : list_(list) {}

  Result<HostSample> decode() {
    if (!shape() || !header() || !pressure() || !vms())
      return Error{Errc::malformed, "stats entry: " + std::move(fault_)};
    return std::move(sample_);
  }

 private:
  bool fail(std::string_view where, std::string_view what) {
    fault_ = std::string{where} + ": " + actors::in_quotes(what.substr(0, 100));
    return false;
  }

  bool shape() {
    if (list_.size() % 2 != 0 || list_.size() < 2 * kHeader)
      return fail("number of fields and texts", std::to_string(list_.size()));
    if (list_.size() > 2 * (kHeader + kMaxVms))
      return fail("number of VMs", std::to_string(list_.size() / 2 - kHeader));
    return true;
  }

  bool header() {
    std::string_view version, host, boot;
    std::int64_t t = 0, wall = 0, dt = 0;
    Use& use = sample_.use;
    if (!text("v", version)) return false;
    if (version != kVersion) return fail("unknown version", version);
    const bool read = text("host", host) && text("boot", boot) && number("seq", sample_.seq, 1) &&
                      number("inv", sample_.revision) && number("t_ms", t) &&
                      number("wall_ms", wall) && number("dt_ms", dt, 1, kMaxDtMs) &&
                      number("cpu_mcores", use.cpu.count, 0, kMaxMcores) &&
                      number("mem_kib", use.memory.count) && number("rx", use.io.net_in) &&
                      number("tx", use.io.net_out) && number("rd", use.io.disk_read) &&
                      number("wr", use.io.disk_write);
    if (!read) return false;
    if (!is_word(host)) return fail("host", host);
    if (!is_word(boot)) return fail("boot", boot);
    sample_.host.text = host;
    sample_.boot.text = boot;
    sample_.t = Duration{t};
    sample_.wall = Duration{wall};
    sample_.dt = Duration{dt};
    return true;
  }

  bool text(std::string_view name, std::string_view& into) {
    if (list_[at_] != name) return fail("expected " + std::string{name} + ", found", list_[at_]);
    into = list_[at_ + 1];
    at_ += 2;
    return true;
  }

  bool number(std::string_view name, std::int64_t& into, std::int64_t min = 0,
              std::int64_t max = kMaxAmount) {
    std::string_view digits;
    if (!text(name, digits)) return false;
    const auto amount = parse_amount(digits);
    if (!amount || *amount < min || *amount > max) return fail(name, digits);
    into = *amount;
    return true;
  }

  bool pressure() {
    std::int64_t level = 0;
    if (at_ < list_.size() && list_[at_] == kPressure &&
        !number(kPressure, level, 0, std::ssize(names(MemoryPressure{})) - 1))
      return false;
    sample_.pressure = static_cast<MemoryPressure>(level);
    return true;
  }

  bool vms() {
    sample_.vms.resize((list_.size() - at_) / 2);
    VmId before;
    for (VmSample& vm : sample_.vms) {
      const auto uuid = VmId::parse(list_[at_]);
      if (!uuid) return fail("no UUID", list_[at_]);
      if (*uuid <= before) return fail("VM twice or out of order", list_[at_]);
      if (!read_vm(list_[at_ + 1], vm)) return fail("VM " + uuid->text(), list_[at_ + 1]);
      vm.vm = before = *uuid;
      at_ += 2;
    }
    return true;
  }

  List list_;
  std::size_t at_ = 0;
  HostSample sample_;
  std::string fault_;
};

std::string_view id_of(const redisReply& entry) {
  if (entry.type != REDIS_REPLY_ARRAY || entry.elements != 2) return {};
  const redisReply& id = *entry.element[0];
  if (id.type != REDIS_REPLY_STRING) return {};
  const std::string_view text{id.str, id.len};
  return is_stream_id(text) ? text : std::string_view{};
}

void read_entry(const redisReply& entry, ReadBatch& into) {
  const std::string_view id = id_of(entry);
  auto sample =
      id.empty() ? Error{Errc::malformed, "entry without an id"} : decode_stats(*entry.element[1]);
  if (!id.empty()) {
    if (into.batch.first.text.empty()) into.batch.first.text = id;
    into.batch.last.text = id;
  }
  if (sample.ok() && sample.value().host != into.batch.host)
    sample = Error{Errc::malformed, "says it is " + sample.value().host.text};
  if (sample.ok()) {
    into.batch.samples.push_back(std::move(sample).value());
  } else {
    ++into.batch.malformed;
    into.fault = std::string{id} + ": " + sample.error().detail;
  }
}

std::string vm_text(const VmSample& vm) {
  std::string text;
  for (const std::int64_t number : {vm.use.cpu.count, std::int64_t{vm.vcpus}, vm.use.memory.count})
    text.append(std::to_string(number)).append(" ");
  for (const IoKind& kind : kIoKinds)
    text.append(std::to_string(vm.use.io.*kind.field)).append(" ");
  text.append(std::to_string(vm.use.cpu_wait.count));
  const std::array more{vm.guest.need, vm.guest.swapped, vm.writes.per_core_s,
                        vm.writes.working_set};
  const std::size_t used = vm.writes != GuestWrites{} ? 4 : vm.guest != GuestMemory{} ? 2 : 0;
  for (std::size_t i = 0; i < used; ++i)
    text.append(" ").append(std::to_string(more[i].count));
  return text;
}

}  // namespace

Fields encode_stats(const HostSample& sample) {
  const auto number = [](std::int64_t n) { return std::to_string(n); };
  const Use& use = sample.use;
  Fields fields{{"v", std::string{kVersion}},
                {"host", sample.host.text},
                {"boot", sample.boot.text},
                {"seq", number(sample.seq)},
                {"inv", number(sample.revision)},
                {"t_ms", number(sample.t.count())},
                {"wall_ms", number(sample.wall.count())},
                {"dt_ms", number(sample.dt.count())},
                {"cpu_mcores", number(use.cpu.count)},
                {"mem_kib", number(use.memory.count)},
                {"rx", number(use.io.net_in)},
                {"tx", number(use.io.net_out)},
                {"rd", number(use.io.disk_read)},
                {"wr", number(use.io.disk_write)}};
  if (sample.pressure != MemoryPressure::none)
    fields.emplace_back(kPressure, number(static_cast<int>(sample.pressure)));
  for (const VmSample& vm : sample.vms)
    fields.emplace_back(vm.vm.text(), vm_text(vm));
  std::sort(fields.end() - std::ssize(sample.vms), fields.end());
  return fields;
}

Result<HostSample> decode_stats(const Value& fields) {
  return StatsDecoder{ValueFields{fields.items}}.decode();
}

Result<HostSample> decode_stats(const redisReply& fields) {
  if (fields.type != REDIS_REPLY_ARRAY) return Error{Errc::malformed, "stats entry: no array"};
  return StatsDecoder{ReplyFields{fields}}.decode();
}

void read_stats(const redisReply& list, ReadBatch& into) {
  for (std::size_t i = 0; list.type == REDIS_REPLY_ARRAY && i < list.elements; ++i)
    read_entry(*list.element[i], into);
}

}  // namespace drivers::redis
