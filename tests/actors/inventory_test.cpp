// What the inventory concludes from the reports of hosts.
#include "actors/inventory/inventory.h"

#include <doctest/doctest.h>

#include "actors/messages/host_record.h"

using namespace actors;
using ports::DomainState;
using ports::ShutoffReason;

namespace {

struct OneVm {
  Observed shows(const HostId& host, DomainState state) {
    const auto job = is_part(state) ? ports::Job::migration : ports::Job::none;
    return inventory.observe(
        host, {.vm = id, .domain_id = 1, .state = state, .job = job, .name = "a"}, true);
  }
  /// The VM is shut off on `one`. A new controller follows, so all must pass through the store.
  std::optional<SavedMemory> off(ShutoffReason how, std::optional<bool> has_memory = {}) {
    inventory.observe(one, {id, 0, DomainState::shut_off, how, has_memory, {}, "a"}, true);
    const std::string text = SavedHost{{}, inventory.saved(one)}.to_text({});
    inventory = {};
    inventory.load(one, SavedHost::read(text, {}).value().copies);
    return vm().on(one).saved;
  }
  const VmEntry& vm() const { return inventory.at(id); }

  const VmId id{1, 1};
  const HostId one{"h1"}, two{"h2"};
  Inventory inventory;
};

}  // namespace

TEST_CASE_FIXTURE(OneVm, "inventory: a VM runs twice only if both hosts show it again") {
  CHECK(shows(one, DomainState::running) == Observed::at_home);
  CHECK(shows(two, DomainState::running) == Observed::contested);
  CHECK(shows(two, DomainState::running) == Observed::contested);
  CHECK(shows(one, DomainState::running) == Observed::at_home);
  CHECK_FALSE(duplicate_on(vm()));
  CHECK(shows(two, DomainState::running) == Observed::duplicate);
  CHECK(duplicate_on(vm()) == two);
  shows(two, DomainState::absent);
  CHECK(is_settled(vm()));
  CHECK(inventory.on(two).all.empty());
}

TEST_CASE_FIXTURE(OneVm, "inventory: a definition is old if the VM ran last on a dead host") {
  inventory.observe(one, {id, 0, DomainState::shut_off, ShutoffReason::shut_down}, true);
  inventory.observe(two, {id, 0, DomainState::shut_off, ShutoffReason::unknown}, true);
  REQUIRE(last_host_of(vm()) == one);
  REQUIRE_FALSE(vm().on(two).is_old());
  inventory.outdate_earlier_than(two);
  CHECK_FALSE(vm().on(one).is_old());
  inventory.outdate_earlier_than(one);
  shows(one, DomainState::absent);
  CHECK(vm().on(two).is_old());
}

TEST_CASE_FIXTURE(OneVm, "inventory: a migration is ours only with a saved operation that fits") {
  shows(one, DomainState::paused_postcopy);
  CHECK(is_alone(vm(), one));
  shows(two, DomainState::running_postcopy);
  CHECK_FALSE(is_ours(vm(), ends_of(vm()).value(), true));
  for (const int domain_id : {1, 2}) {
    inventory.set_operation(
        id, Operation{.saved = {.source = one, .target = two, .source_domain_id = domain_id}});
    CHECK(is_ours(vm(), ends_of(vm()).value(), true) == (domain_id == 1));
  }
}

TEST_CASE_FIXTURE(OneVm, "inventory: a VM that ends without a definition leaves nothing behind") {
  shows(one, DomainState::running);
  REQUIRE(shows(one, DomainState::absent) == Observed::gone);
  inventory.end(id, one);
  CHECK(inventory.all().empty());
  CHECK(inventory.take_changed().empty());
}

TEST_CASE_FIXTURE(OneVm,
                  "inventory: saved memory: when a start would lose it, or load an old one") {
  using enum SavedMemory;
  CHECK_FALSE(off(ShutoffReason::shut_down));
  CHECK(off(ShutoffReason::saved) == fresh);
  SUBCASE("libvirtd restarts, and no longer knows whether the VM ran after the save") {
    for (int first = 0; first < 2; ++first, inventory = {}) {
      CHECK(off(ShutoffReason::unknown, true) == outdated);
      CHECK(vm().on(one).last_end == kSavedUnseen);
    }
  }
  SUBCASE("libvirtd restarts, and has forgotten that somebody saved it to a file") {
    CHECK(off(ShutoffReason::unknown) == in_file);
    CHECK(off(ShutoffReason::unknown) == in_file);
    CHECK_FALSE(off(ShutoffReason::destroyed));
  }
  SUBCASE("it migrated away while no controller ran") {
    inventory.end(id, one);
    off(ShutoffReason::migrated);
    CHECK(vm().on(one).is_old());
  }
  SUBCASE("somebody started it without this memory, and ended it") {
    shows(one, DomainState::running);
    CHECK(off(ShutoffReason::destroyed, true) == outdated);
    CHECK(off(ShutoffReason::unknown) == outdated);  // libvirtd has restarted
  }
  SUBCASE("it was saved to a file, which is too old once it ran elsewhere") {
    shows(one, DomainState::running);
    CHECK(off(ShutoffReason::saved, false) == in_file);
    CHECK(off(ShutoffReason::saved, false) == in_file);
    shows(two, DomainState::running);
    CHECK(off(ShutoffReason::saved, false) == old_file);
    CHECK(off(ShutoffReason::saved, true) == outdated);  // started and saved again, unseen
  }
  SUBCASE("it ran elsewhere since then, so the memory is too old") {
    shows(two, DomainState::running);
    CHECK(off(ShutoffReason::saved) == outdated);
    CHECK(vm().on(one).is_old());
    CHECK(off(ShutoffReason::saved, false) == old_file);  // after `virsh managedsave-remove`
    shows(one, DomainState::running);
    CHECK_FALSE(vm().on(one).saved);
  }
}
