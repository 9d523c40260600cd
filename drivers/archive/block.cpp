#include "drivers/archive/block.h"

#include <algorithm>

#include "drivers/archive/bytes.h"
#include "drivers/os/gzip.h"

namespace drivers::archive {

using actors::ports::HostSample;
using actors::ports::JournalFields;
using actors::ports::StatsBatch;
using actors::ports::VmSample;
using reactor::Duration;

namespace {

constexpr std::size_t kEntries = 0, kNames = 1, kNumbers = 12;
constexpr std::size_t kOfHost = 2, kOfVm = kOfHost + kNumbers;  ///< the first column of each
static_assert(kOfVm + kNumbers == kColumns);
using Numbers = std::array<std::int64_t, kNumbers>;

Numbers numbers_of(const HostSample& it) {
  const actors::ports::Io& io = it.use.io;
  return {
      it.seq,        it.revision,      it.t.count(),        it.wall.count(),
      it.dt.count(), it.use.cpu.count, it.use.memory.count, io.net_in,
      io.net_out,    io.disk_read,     io.disk_write,       static_cast<std::int64_t>(it.pressure)};
}

void set_numbers(HostSample& it, const Numbers& n) {
  it.seq = n[0];
  it.revision = n[1];
  it.t = Duration{n[2]};
  it.wall = Duration{n[3]};
  it.dt = Duration{n[4]};
  it.use = {.cpu = {n[5]}, .memory = {n[6]}, .io = {n[7], n[8], n[9], n[10]}};
  const std::int64_t highest = std::ssize(names(it.pressure)) - 1;
  it.pressure = static_cast<decltype(it.pressure)>(std::clamp<std::int64_t>(n[11], 0, highest));
}

Numbers numbers_of(const VmSample& it) {
  const actors::ports::Io& io = it.use.io;
  return {it.use.cpu.count,
          it.use.memory.count,
          it.use.cpu_wait.count,
          io.net_in,
          io.net_out,
          io.disk_read,
          io.disk_write,
          it.vcpus,
          it.guest.need.count,
          it.guest.swapped.count,
          it.writes.per_core_s.count,
          it.writes.working_set.count};
}

void set_numbers(VmSample& it, const Numbers& n) {
  it.use = {{n[0]}, {n[1]}, {n[2]}, {n[3], n[4], n[5], n[6]}};
  it.vcpus = static_cast<std::int32_t>(n[7]);
  it.guest = {{n[8]}, {n[9]}};
  it.writes = {{n[10]}, {n[11]}};
}

void put_differences(Columns& columns, std::size_t first, const auto& now, const auto& before) {
  const Numbers values = numbers_of(now), old = numbers_of(before);
  for (std::size_t i = 0; i < kNumbers; ++i)
    put_number(columns[first + i], values[i] - old[i]);
}

// Gives `sample` the boot and the VMs of the next one. Each VM then begins at 0.
void start_again(HostSample& sample, const actors::BootId& boot,
                 const std::vector<actors::VmId>& vms) {
  sample.boot = boot;
  sample.vms.clear();
  for (const actors::VmId& vm : vms)
    sample.vms.push_back({.vm = vm, .use = {}});
}

class BlockReader {
 public:
  explicit BlockReader(const Columns& columns) {
    std::ranges::transform(columns, in_.begin(), [](const auto& one) { return ByteReader{one}; });
  }

  std::optional<Block> read() {
    Block out;
    while (!in_[kEntries].at_end())
      out.entries.push_back(entry());
    while (!in_[kNames].at_end() && !failed())
      out.batches.push_back(batch());
    if (failed()) return std::nullopt;
    return out;
  }

 private:
  bool failed() const { return std::ranges::any_of(in_, &ByteReader::failed); }

  JournalFields entry() {
    ByteReader& in = in_[kEntries];
    JournalFields out(in.count());
    for (auto& [name, text] : out) {
      name = in.text();
      text = in.text();
    }
    return out;
  }

  StatsBatch batch() {
    ByteReader& in = in_[kNames];
    StatsBatch out;
    out.host.text = in.text();
    out.first.text = in.text();
    HostSample& sample = last_[out.host];
    sample.host = out.host;
    for (std::size_t left = in.count(); left > 0 && !failed(); --left) {
      if (in.number() != 0) read_names(sample);
      add_differences(kOfHost, sample);
      for (VmSample& vm : sample.vms)
        add_differences(kOfVm, vm);
      out.samples.push_back(sample);
    }
    return out;
  }

  void read_names(HostSample& sample) {
    ByteReader& in = in_[kNames];
    const actors::BootId boot{std::string{in.text()}};
    std::vector<actors::VmId> vms(in.count());
    for (actors::VmId& vm : vms)
      vm = actors::VmId::parse(in.text()).value_or(actors::VmId{});
    start_again(sample, boot, vms);
  }

  // The sum is unsigned, so that no file can cause an overflow.
  void add_differences(std::size_t first, auto& sample) {
    Numbers values = numbers_of(sample);
    for (std::size_t i = 0; i < kNumbers; ++i)
      values[i] = static_cast<std::int64_t>(static_cast<std::uint64_t>(values[i]) +
                                            static_cast<std::uint64_t>(in_[first + i].number()));
    set_numbers(sample, values);
  }

  std::array<ByteReader, kColumns> in_;
  std::map<actors::HostId, HostSample> last_;
};

}  // namespace

void BlockBuilder::add(const JournalFields& entry) {
  std::string& out = columns_[kEntries];
  put_number(out, std::ssize(entry));
  for (const auto& [name, text] : entry) {
    put_text(out, name);
    put_text(out, text);
  }
}

void BlockBuilder::add(const StatsBatch& batch) {
  put_text(columns_[kNames], batch.host.text);
  put_text(columns_[kNames], batch.first.text);
  put_number(columns_[kNames], std::ssize(batch.samples));
  for (const HostSample& sample : batch.samples)
    add(sample);
}

// The boot and the UUIDs are written only when they have changed.
void BlockBuilder::add(const HostSample& sample) {
  std::string& names = columns_[kNames];
  HostSample& last = last_[sample.host];
  const bool has_new_names =
      sample.boot != last.boot ||
      !std::ranges::equal(sample.vms, last.vms, {}, &VmSample::vm, &VmSample::vm);
  put_number(names, has_new_names ? 1 : 0);
  if (has_new_names) {
    std::vector<actors::VmId> vms;
    put_text(names, sample.boot.text);
    put_number(names, std::ssize(sample.vms));
    for (const VmSample& vm : sample.vms)
      put_text(names, vms.emplace_back(vm.vm).text());
    start_again(last, sample.boot, vms);
  }
  put_differences(columns_, kOfHost, sample, last);
  for (std::size_t i = 0; i < sample.vms.size(); ++i)
    put_differences(columns_, kOfVm, sample.vms[i], last.vms[i]);
  last = sample;
}

std::size_t BlockBuilder::bytes() const {
  std::size_t sum = 0;
  for (const std::string& column : columns_)
    sum += column.size();
  return sum;
}

std::optional<std::string> BlockBuilder::pack() const {
  std::string out;
  for (std::size_t i = 0; i < kColumns; ++i) {
    const auto packed =
        os::gzip(columns_[i], i < kOfHost ? os::Compression::small : os::Compression::numbers);
    if (!packed) return std::nullopt;
    put_text(out, *packed);
  }
  return out;
}

std::optional<Block> unpack(std::string_view bytes) {
  ByteReader in{bytes};
  Columns columns;
  for (std::string& column : columns) {
    auto plain = os::gunzip(in.text());
    if (!plain) return std::nullopt;
    column = *std::move(plain);
  }
  return BlockReader{columns}.read();
}

}  // namespace drivers::archive
