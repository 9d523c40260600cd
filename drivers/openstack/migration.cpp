#include "drivers/openstack/migration.h"

#include <fmt/format.h>

#include "drivers/openstack/compute_service.h"

namespace drivers::openstack {

using namespace std::chrono_literals;
using reactor::Unit;

namespace {

constexpr reactor::Duration kPollEvery = 1s;
// These count polls: until the record appears, until the migration runs, failures in a row, and
// until the record changes. Nova notes the progress of a running migration every five seconds.
constexpr int kMaxUnlisted = 60, kMaxQueued = 900, kMaxUnanswered = 600, kMaxUnchanged = 900;

struct Record {
  std::int64_t id = 0;  ///< 0: there is none
  std::string status, target, updated_at;

  // Nova calls an aborted migration `cancelled` only if it polls libvirt before the job is gone.
  bool has_failed() const {
    return status == "error" || status == "failed" || status == "cancelled";
  }
  bool is_queued() const {
    return status == "accepted" || status == "queued" || status == "preparing";
  }
};

// The server's own list of migrations hides a postcopy. Only the first page is read, because Nova
// lists the newest migrations first.
std::map<std::int64_t, Record> records_of(Api& api, const VmId& vm) {
  const Json answer = api.get(
      Service::nova, "/os-migrations?migration_type=live-migration&instance_uuid=" + vm.text());
  std::map<std::int64_t, Record> out;
  for (const Json& one : answer.at("migrations"))
    out[one.at("id")] = {one.at("id"), text_at(one, "status"), text_at(one, "dest_compute"),
                         text_at(one, "updated_at")};
  return out;
}

Record last_record(Api& api, const VmId& vm) {
  const auto all = records_of(api, vm);
  return all.empty() ? Record{} : all.rbegin()->second;
}

std::string path_of(const VmId& vm, const Record& record) {
  return fmt::format("/servers/{}/migrations/{}", vm.text(), record.id);
}

Unit abort(Api& api, const VmId& vm, const Record& record) {
  api.send(Method::del, Service::nova, path_of(vm, record));
  return {};
}

Unit force(Api& api, const VmId& vm, const Record& record) {
  if (record.status != "running") throw Failure{Errc::refused, "no precopy of the server runs"};
  api.send(Method::post, Service::nova, path_of(vm, record) + "/action",
           {{"force_complete", nullptr}});
  return {};
}

// Returns the value of `block_migration`, which says whether Nova may copy local disks.
//
// With `auto`, Nova would copy whole disks to a host that has not mounted its storage, so `false`
// is the rule. But then Nova refuses a server on volumes that has a config drive on a local disk
// (_is_shared_block_storage() in nova/virt/libvirt/driver.py). That drive is small, so it may be
// copied if the server has no other local disk. A server that boots from a volume has no `image`.
Json block_migration_for(const Json& server) {
  const Json flavor = server.value("flavor", Json::object());
  const auto has_size = [&](const char* disk) {
    return flavor.contains(disk) && flavor.at(disk).is_number() && flavor.at(disk) > 0;
  };
  const bool has_local_root = server.value("image", Json{}).is_object();
  const bool has_local_disk = has_local_root || has_size("ephemeral") || has_size("swap");
  const bool has_config_drive = !text_at(server, "config_drive").empty();
  if (has_config_drive && !has_local_disk) return "auto";
  return false;
}

/// Follows the first migration after `before`, because Nova's 202 names none.
class Watch {
 public:
  Watch(Api& api, const actors::ports::MigrateCall& call, std::int64_t before, std::string target)
      : api_(api), call_(call), before_(before), target_(std::move(target)) {}

  Unit until_end() {
    for (;; api_.wait(kPollEvery)) {
      const auto all = attempt([this] { return records_of(api_, call_.vm); });
      unanswered_ = all.ok() ? 0 : unanswered_ + 1;
      if (unanswered_ == kMaxUnanswered) give_up("Nova no longer answers: " + all.error().detail);
      if (!all.ok()) continue;
      const auto own = all.value().upper_bound(before_);
      if (own == all.value().end())
        unlisted();
      else if (is_complete(own->second))
        return check_server();
    }
  }

 private:
  // Nova can mark a migration as completed, and then fail on its server.
  Unit check_server() {
    for (int poll = 0; poll < kMaxUnlisted; ++poll, api_.wait(kPollEvery)) {
      const auto server = attempt([this] {
        return Json(api_.get(Service::nova, "/servers/" + call_.vm.text()).at("server"));
      });
      if (!server.ok()) break;
      if (text_at(server.value(), "status") == "ERROR")
        give_up("Nova has put the server into ERROR");
      if (text_at(server.value(), "OS-EXT-STS:task_state").empty()) break;
    }
    return {};
  }

  void unlisted() {
    if (listed_) throw Failure{Errc::vanished, "the server was deleted"};
    if (++polls_ == kMaxUnlisted) give_up("Nova has not begun the migration");
  }

  // Nova accepts force_complete before QEMU is ready, and then forgets it. So it is repeated.
  bool is_complete(const Record& record) {
    listed_ = true;
    if (!record.target.empty() && record.target != target_)
      give_up("somebody else migrates the server to " + record.target);
    if (record.has_failed())
      give_up("Nova accepted the migration, but ended it as `" + record.status + "`");
    if (record.is_queued() && ++polls_ >= kMaxQueued) {
      static_cast<void>(attempt([&] { return abort(api_, call_.vm, record); }));
      give_up("Nova has kept the migration `" + record.status + "` for 15 minutes");
    }
    unchanged_ =
        std::exchange(updated_at_, record.updated_at) == record.updated_at ? unchanged_ + 1 : 0;
    if (unchanged_ == kMaxUnchanged)
      give_up("Nova has left the migration `" + record.status +
              "` for 15 minutes; restart nova-compute on " + call_.source.text);
    if (call_.method.mode == actors::ports::MigrationMode::postcopy)
      static_cast<void>(attempt([&] { return force(api_, call_.vm, record); }));
    return record.status == "completed";
  }

  [[noreturn]] void give_up(const std::string& why) const {
    throw Failure{Errc::outcome_unknown,
                  why + "; see `openstack server event list " + call_.vm.text() + "`"};
  }

  Api& api_;
  const actors::ports::MigrateCall& call_;
  std::int64_t before_;
  std::string target_, updated_at_;
  int polls_ = 0, unanswered_ = 0, unchanged_ = 0;
  bool listed_ = false;
};

}  // namespace

// A request without an answer may have arrived. Nova's list shows it then.
Unit live_migrate(Api& api, const actors::ports::MigrateCall& call) {
  const std::string target = service_of(api, call.target).host;
  const std::int64_t before = last_record(api, call.vm).id;
  const Json server = api.get(Service::nova, "/servers/" + call.vm.text()).at("server");
  Json body;
  body["os-migrateLive"] = {{"host", target}, {"block_migration", block_migration_for(server)}};
  const auto asked = attempt([&] {
    return api.send(Method::post, Service::nova, "/servers/" + call.vm.text() + "/action", body);
  });
  if (!asked.ok() && asked.error().code != Errc::outcome_unknown)
    throw Failure{asked.error().code, asked.error().detail};
  return Watch{api, call, before, target}.until_end();
}

Unit abort_migration(Api& api, const VmId& vm) {
  const Record record = last_record(api, vm);
  if (record.status != "running" && !record.is_queued())
    throw Failure{Errc::refused, "no precopy of the server runs"};
  return abort(api, vm, record);
}

Unit force_complete(Api& api, const VmId& vm) {
  return force(api, vm, last_record(api, vm));
}

}  // namespace drivers::openstack
