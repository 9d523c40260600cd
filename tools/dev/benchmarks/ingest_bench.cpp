// The cost of reading a VM sample: RESP through hiredis' reader, the decoder, the
// reconciler.
//
// Process CPU per VM sample (items); a batch is 100 hosts of 20 VMs, as one XREAD gives them.
// All are on warehouse nodes, as nearly all are in a pool that is consolidated: what an idle
// second costs, not what decisions cost.
// Goal: a million samples a second and core (bench.md).
#include <benchmark/benchmark.h>
#include <hiredis/hiredis.h>

#include <algorithm>
#include <memory>

#include "actors/reconciler/reconciler.h"
#include "drivers/redis/wire.h"

namespace {

using namespace actors;

constexpr int kHosts = 100, kVms = 20;
constexpr std::int64_t kWarm = 30;  // seconds: windows full, all VMs at rest

VmId vm_id(int host, int vm) {
  return {1, static_cast<std::uint64_t>(host) << 32U | static_cast<std::uint64_t>(vm)};
}

HostId host_id(int host) {
  return {"host" + std::to_string(host)};
}

BootId boot_of(int host) {
  return {"boot" + std::to_string(host)};
}

ports::HostSample sample_of(int host, std::int64_t seq) {
  ports::HostSample out;
  out.host = host_id(host);
  out.boot = boot_of(host);
  out.seq = seq;
  out.revision = 1;
  out.t = reactor::Duration{1'000 * seq};
  out.dt = reactor::Duration{1'000};
  out.use.cpu = {400 + seq % 2};  // the same again and again would not be believed
  for (int vm = 0; vm < kVms; ++vm)
    out.vms.push_back({vm_id(host, vm), {.cpu = {20}, .memory = {1'000'000}}});
  return out;
}

void bulk(std::string& out, const std::string& text) {
  out += "$" + std::to_string(text.size()) + "\r\n";
  out += text + "\r\n";
}

/// The reply of Redis with one second of samples from all hosts: one list of entries per host.
std::string resp_of(std::int64_t seq) {
  std::string out = "*" + std::to_string(kHosts) + "\r\n";
  for (int host = 0; host < kHosts; ++host) {
    const auto fields = drivers::redis::encode_stats(sample_of(host, seq));
    out += "*1\r\n*2\r\n";
    bulk(out, std::to_string(seq) + "-" + std::to_string(host));
    out += "*" + std::to_string(fields.size() * 2) + "\r\n";
    for (const auto& [name, text] : fields) {
      bulk(out, name);
      bulk(out, text);
    }
  }
  return out;
}

struct FreeReply {
  void operator()(redisReply* reply) const { freeReplyObject(reply); }
};

std::unique_ptr<redisReply, FreeReply> parse(const std::string& bytes) {
  const std::unique_ptr<redisReader, void (*)(redisReader*)> reader{redisReaderCreate(),
                                                                    redisReaderFree};
  void* reply = nullptr;
  redisReaderFeed(reader.get(), bytes.data(), bytes.size());
  redisReaderGetReply(reader.get(), &reply);
  return std::unique_ptr<redisReply, FreeReply>{static_cast<redisReply*>(reply)};
}

std::unique_ptr<Reconciler> reconciler_of_all() {
  Settings settings;
  settings.policy = "paper2011";
  for (int host = 0; host < kHosts; ++host) {
    HostConfig& plan = settings.hosts.emplace_back();
    plan.name = host_id(host);
    plan.role = Role::warehouse;
  }
  auto reconciler = std::make_unique<Reconciler>(settings);
  std::vector<Input> inputs{input::Leading{1}};
  for (int host = 0; host < kHosts; ++host) {
    ports::HostInfo info;
    info.host = host_id(host);
    info.boot = boot_of(host);
    info.revision = 1;
    info.capacity = {32'000};
    info.cores = 32;
    info.memory = {256LL << 20};
    std::vector<ports::DomainStatus> domains;
    ports::Inspection inspection;
    inspection.capabilities.memory = info.memory;
    inspection.capabilities.guests.emplace_back();
    for (int vm = 0; vm < kVms; ++vm) {
      info.vms.push_back({vm_id(host, vm), "vm", 1, {1 << 20}, {}});
      inspection.vms.emplace_back().vm = vm_id(host, vm);
      domains.push_back({.vm = vm_id(host, vm),
                         .state = ports::DomainState::running,
                         .name = "vm",
                         .vcpus = 1,
                         .max_memory = {1 << 20}});
    }
    inputs.emplace_back(input::InfoRead{host_id(host), info});
    inputs.emplace_back(input::Connected{host_id(host), std::move(domains)});
    inputs.emplace_back(input::Inspected{host_id(host), std::move(inspection)});
  }
  reconciler->turn(reactor::Instant{reactor::Duration{1}}, inputs);
  return reconciler;
}

std::vector<Input> read_all(const std::string& bytes) {
  const auto reply = parse(bytes);
  std::vector<Input> out;
  for (int host = 0; host < kHosts; ++host) {
    drivers::redis::ReadBatch read{host_id(host)};
    read_stats(*reply->element[host], read);
    auto& batch = read.batch;
    out.emplace_back(
        input::Stats{batch.host, batch.first, batch.last, 0, std::move(batch.samples)});
  }
  return out;
}

void decode(benchmark::State& state) {
  const std::string bytes = resp_of(1);
  for ([[maybe_unused]] auto _ : state)
    benchmark::DoNotOptimize(read_all(bytes));
  state.SetItemsProcessed(state.iterations() * kHosts * kVms);
}
BENCHMARK(decode);

void take(Reconciler& reconciler, const std::string& bytes, std::int64_t seq) {
  std::vector<Input> inputs = read_all(bytes);
  inputs.emplace_back(input::Ticked{});
  const reactor::Instant now{reactor::Duration{1'000 * seq + 5}};
  benchmark::DoNotOptimize(reconciler.turn(now, inputs));
}

bool at_work(const Reconciler& reconciler) {
  constexpr std::ptrdiff_t kAll = std::ptrdiff_t{kHosts} * kVms;
  return std::ssize(reconciler.pool().in_state(VmState::running)) == kAll &&
         std::ranges::all_of(reconciler.pool().hosts, [](const auto& host) {
           return host.second.actor.state() == HostState::awake;
         });
}

void decode_and_decide(benchmark::State& state) {
  const std::unique_ptr<Reconciler> all = reconciler_of_all();
  Reconciler& reconciler = *all;
  std::int64_t seq = 0;
  for (; seq < kWarm; ++seq)
    take(reconciler, resp_of(seq + 1), seq + 1);
  for ([[maybe_unused]] auto _ : state) {
    state.PauseTiming();
    const std::string bytes = resp_of(++seq);
    state.ResumeTiming();
    take(reconciler, bytes, seq);
  }
  if (!at_work(reconciler)) return state.SkipWithError("not all hosts are awake, all VMs at rest");
  state.SetItemsProcessed(state.iterations() * kHosts * kVms);
}
BENCHMARK(decode_and_decide);

}  // namespace

BENCHMARK_MAIN();
