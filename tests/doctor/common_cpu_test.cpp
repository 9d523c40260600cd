#include "tools/cli/doctor/common_cpu.h"

#include <doctest/doctest.h>

#include "drivers/xml/cpu_xml.h"
#include "tests/vm_id.h"

using namespace doctor;
using actors::ports::CpuFit;

namespace {

actors::ports::GuestCpu model(const std::string& name, bool of_host = false) {
  return drivers::xml::make_cpu("kvm", "x86_64", "<cpu><model>" + name + "</model></cpu>", of_host);
}

/// Two old hosts and two new ones. old1 and new1 each run a small VM with host-passthrough.
struct MixedPool {
  MixedPool() {
    for (const std::string name : {"old1", "old2", "new1", "new2"})
      add_host(name, name.starts_with("old"));
    add_vm("web", pool.hosts[0], model("Haswell", true));
    add_vm("db", pool.hosts[2], model("Icelake", true));
    pool.common_cpus = {model("Icelake"), model("Haswell")};
  }

  void add_host(const std::string& name, bool is_old) {
    HostSeen& host = pool.hosts.emplace_back();
    host.host = {name};
    host.inspection.capabilities.guests = {{"kvm", "x86_64", {}}};
    host.inspection.capabilities.memory = host.info.emplace().memory = {64 << 20};
    host.info->facts.emplace().cpu_kind = is_old ? "old" : "new";
    for (const bool of_host : {false, true}) {
      host.fits[model("Haswell", of_host).id].fit = is_old ? CpuFit::identical : CpuFit::superset;
      host.fits[model("Icelake", of_host).id].fit =
          is_old ? CpuFit::incompatible : CpuFit::identical;
    }
    actors::HostConfig& config = settings.hosts.emplace_back();
    config.name = host.host;
    config.watts = {.idle = is_old ? 150'000 : 90'000, .off = 10'000};
    actors::api::HostStatus& line = status.hosts.emplace_back();
    line.name = host.host;
    line.capacity = {16'000};
    line.memory_limit = {60 << 20};
  }

  void add_vm(const std::string& name, HostSeen& host, const actors::ports::GuestCpu& cpu) {
    actors::ports::VmRequirements& vm = host.inspection.vms.emplace_back();
    vm.vm = vm_id(name);
    vm.name = name;
    vm.virt = "kvm";
    vm.cpu = cpu.id;
    host.inspection.cpus.push_back(cpu);
    actors::api::VmStatus& line = status.vms.emplace_back();
    line.id = vm.vm;
    line.max_memory = {8 << 20};
  }

  void sleeps(std::size_t place) {
    pool.hosts[place].why_unseen = "it sleeps";
    pool.hosts[place].fits.clear();
  }

  std::string advice() const {
    return advice_on_cpus(pool, judge(pool, settings), settings, &status).value_or("");
  }
  bool says(const char* words) const { return advice().contains(words); }

  PoolSeen pool;
  actors::Settings settings;
  actors::api::Status status;
};

}  // namespace

TEST_CASE("common CPU: the doctor names the VMs, the model, the command and the saving") {
  MixedPool mixed;
  SUBCASE("all hosts are awake") {}
  SUBCASE("a host of each kind sleeps") {
    mixed.sleeps(1);
    mixed.sleeps(3);
  }
  INFO(mixed.advice());
  CHECK(mixed.says("cannot use all hosts: web db\n"));
  CHECK(mixed.says("VM --edit --cpu Haswell,secure=off\n"));
  CHECK(mixed.says("3 of 4 hosts could sleep instead of 2; that saves about 140 W, or 1226 kWh"));
}

TEST_CASE("common CPU: no saving is promised if the VMs need their hosts anyway") {
  MixedPool mixed;
  for (actors::api::VmStatus& vm : mixed.status.vms)
    vm.max_memory = {40 << 20};
  for (actors::HostConfig& host : mixed.settings.hosts)
    host.watts.idle = 100'000;
  CHECK(mixed.says("no more hosts could sleep"));
}

TEST_CASE("common CPU: no model is named while a whole kind of hosts sleeps") {
  MixedPool mixed;
  mixed.pool.hosts[0].inspection.vms.clear();
  mixed.sleeps(0);
  mixed.sleeps(1);
  CHECK(mixed.says("type `nemuri wake old1 old2`"));
  CHECK_FALSE(mixed.says("virt-xml"));
}

TEST_CASE("common CPU: a model that one host refuses is not advised") {
  MixedPool mixed;
  mixed.pool.common_cpus.pop_back();
  CHECK(mixed.says("finds no CPU model"));
}

TEST_CASE("common CPU: a pool whose VMs can use all hosts gets no advice") {
  MixedPool mixed;
  for (const std::size_t place : {0U, 2U}) {
    mixed.pool.hosts[place].inspection.cpus = {model("Haswell")};
    mixed.pool.hosts[place].inspection.vms[0].cpu = model("Haswell").id;
  }
  CHECK(mixed.advice().empty());
}
