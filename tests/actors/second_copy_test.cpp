// Tools that make a VM again on its old host: the answer to libvirt's hook, and the alert.
#include "tests/actors/pools.h"

using namespace actors;

TEST_CASE("hook: a start is refused for the UUID, name or disk of a VM on a host that answers") {
  World world{pool_of(0, 2)};
  world.vm("a").disks = {"nbd://nas/a"};
  world.add("a", "s1");
  world.run(5s);
  const auto objection = [&](const char* host, const char* id, const char* name, const char* disk) {
    world.give(
        input::AgentReply{{.host = {host},
                           .kind = ports::ReplyKind::starting,
                           .start = ports::InventoryVm{
                               .vm = vm_id(id), .name = name, .attachments = {.disks = {disk}}}}});
    world.run(100ms);
    return world.effects<effect::Probe>(host).back().command.objection.value_or("");
  };
  CHECK(objection("s2", "a", "x", "x") == "it already runs on s1");
  CHECK(objection("s2", "x", "a", "x") == "a VM with this name already runs on s1");
  CHECK(objection("s2", "x", "x", "nbd://nas/a").starts_with("a on s1 already writes"));
  CHECK(objection("s2", "x", "x", "x") == "");
  CHECK(objection("s1", "a", "a", "nbd://nas/a") == "");
  world.fail("s1", drivers::sim::FaultKind::libvirtd_killed);  // its agent still sees the VM
  for (const Duration later : {1s, 60s}) {
    world.run(later);
    CHECK(objection("s2", "a", "x", "x") == "it already runs on s1");
    CHECK(objection("s2", "x", "a", "x") == "a VM with this name already runs on s1");
  }
  world.cut_off("s1");
  world.run(1min);
  CHECK(objection("s2", "a", "a", "nbd://nas/a") == "");
}

TEST_CASE("hook: without disk locks, a start is also refused for a VM on a silent host") {
  World world{pool_of(0, 2)};
  world.host("s2").lockless_mounts = std::vector<std::string>{"/srv/vms"};
  world.add("a", "s1");
  world.add("b", "s2");
  world.run(5s);
  world.cut_off("s1");
  world.run(1min);
  world.give(input::AgentReply{{.host = {"s2"},
                                .kind = ports::ReplyKind::starting,
                                .start = ports::InventoryVm{.vm = vm_id("a"), .name = "a"}}});
  world.run(100ms);
  const auto objection = world.effects<effect::Probe>("s2").back().command.objection;
  CHECK(objection.value_or("").starts_with("it may still run on s1"));
}

TEST_CASE("twice: two VMs that write to one disk raise the alert until one of them ends") {
  World world{pool_of(0, 2)};
  world.vm("a").disks = world.vm("b").disks = {"nbd://nas/a"};
  world.add("a", "s1");
  world.add("b", "s2");
  world.run(2min);
  CHECK(std::ranges::count(world.reconciler().alerts().open(), AlertKind::twice, &Alert::kind) ==
        2);
  CHECK(world.migrations().empty());
  world.check_replays();
  world.shut_off("b");
  world.run(10s);
  CHECK(world.reconciler().alerts().open().empty());
}
