#include "drivers/openstack/cloud.h"
#include "drivers/openstack/compute_service.h"
#include "drivers/openstack/migration.h"
#include "reactor/loop.h"
#include "tests/openstack/recorded.h"

using actors::ports::MigrationMode;

namespace {

struct Moving : Recorded {
  Moving() { ends_as("ACTIVE"); }
  void ends_as(const char* status) {
    Json after = recorded("servers")["servers"][0];
    after["status"] = status;
    replies["/servers/" + server("web1").text()] = {reply({{"server", after}})};
  }
  std::deque<Reply>& play(const std::string& name) {
    for (const Json& state : recorded(name))
      replies["/os-migrations"].push_back(reply(state));
    return replies["/os-migrations"];
  }
  reactor::Unit migrate(MigrationMode mode = MigrationMode::postcopy) {
    return live_migrate(api, {server("web1"), {"h1"}, {"h3"}, {mode}, 0, 0, "", ""});
  }
  Error failure() {
    return error_of([this] { return migrate(); });
  }
  auto forced() const { return std::ranges::count(sent("/action"), R"({"force_complete":null})"); }
};

}  // namespace

TEST_CASE_FIXTURE(Moving,
                  "nova: force_complete is repeated while the precopy runs, and only then") {
  auto& states = play("migration_completed");
  states.insert(states.end() - 2, 2, Reply{states.at(states.size() - 3)});
  migrate();
  CHECK(sent("/action").front() == R"({"os-migrateLive":{"host":"h3","block_migration":false}})");
  CHECK(forced() == 3);
}

TEST_CASE("nova: it may copy a config drive, but no other disk") {
  const auto may_copy = [](const char* changes) {
    Moving nova;
    Json web1 = recorded("servers")["servers"][0];
    web1.merge_patch(actors::parse_json(changes));
    nova.replies["/servers/" + server("web1").text()] = {Recorded::reply({{"server", web1}})};
    nova.play("migration_completed");
    nova.migrate(MigrationMode::precopy);
    return has(nova.sent("/action").front(), R"("block_migration":"auto")");
  };
  CHECK(may_copy(R"({"image": "", "config_drive": "True"})"));
  CHECK_FALSE(may_copy(R"({"image": ""})"));
  CHECK_FALSE(may_copy(R"({"config_drive": "True"})"));
  CHECK_FALSE(may_copy(R"({"image": "", "config_drive": "True", "flavor": {"swap": 512}})"));
  CHECK_FALSE(may_copy(R"({"image": "", "config_drive": "True", "flavor": {"ephemeral": 40}})"));
}

TEST_CASE_FIXTURE(Moving, "nova: a record that stays open is noticed") {
  auto& states = play("migration_completed");
  states.erase(states.end() - 2, states.end());
  const Error error = failure();
  CHECK(error.code == Errc::outcome_unknown);
  CHECK(error.detail.starts_with("Nova has left the migration `running` for 15 minutes"));
}

TEST_CASE_FIXTURE(Moving, "nova: a precopy is never forced") {
  play("migration_completed");
  migrate(MigrationMode::precopy);
  CHECK(forced() == 0);
}

TEST_CASE_FIXTURE(Moving, "nova: it accepts a migration, and then refuses it") {
  play("migration_refused");
  CHECK(failure().detail.starts_with("Nova accepted the migration, but ended it as `error`"));
}

TEST_CASE_FIXTURE(Moving, "nova: it completes a migration, but fails on the server") {
  play("migration_completed");
  ends_as("ERROR");
  CHECK(failure().detail.starts_with("Nova has put the server into ERROR"));
}

TEST_CASE_FIXTURE(Moving, "nova: it refuses at once") {
  play("migration_completed");
  replies["/action"] = {reply(recorded("conflict"), 409)};
  const Error error = failure();
  CHECK(error.code == Errc::refused);
  CHECK(has(error.detail, "while it is in vm_state stopped"));
}

TEST_CASE_FIXTURE(Moving, "nova: a lost answer is looked up, and the request is not repeated") {
  auto& states = play("migration_completed");
  states.insert(states.begin() + 2, 30, reply({}, 503));
  replies["/action"] = {Error{Errc::outcome_unknown, "timeout"}};
  migrate(MigrationMode::precopy);
  CHECK(sent("/action").size() == 1);
}

TEST_CASE_FIXTURE(Moving, "nova: each wait for a migration ends") {
  auto& states = play("migration_completed");
  const auto ends_after = [&](int kept) { states.erase(states.begin() + kept, states.end()); };
  std::string expected;
  SUBCASE("it never begins") {
    ends_after(1);
    expected = "has not begun";
  }
  SUBCASE("it stays in the queue") {
    ends_after(3);
    expected = "`queued` for 15 minutes";
  }
  SUBCASE("the server is deleted") {
    ends_after(3);
    states.push_back(reply({{"migrations", Json::array()}}));
    expected = "was deleted";
  }
  SUBCASE("Nova is gone") {
    ends_after(3);
    states.emplace_back(Error{Errc::unreachable, "no route"});
    expected = "no longer answers";
  }
  const Error error = failure();
  CHECK(error.code == (has(expected, "deleted") ? Errc::vanished : Errc::outcome_unknown));
  CHECK_MESSAGE(has(error.detail, expected), error.detail);
  CHECK(sent("/migrations/").size() == (has(expected, "queued") ? 1 : 0));
}

TEST_CASE_FIXTURE(Moving, "nova: somebody else's migration is not forced") {
  play("migration_completed");
  const Error error = error_of([this] {
    return live_migrate(api,
                        {server("web1"), {"h1"}, {"h2"}, {MigrationMode::postcopy}, 0, 0, "", ""});
  });
  CHECK(has(error.detail, "somebody else migrates the server to h3"));
  CHECK(forced() == 0);
}

TEST_CASE_FIXTURE(Moving, "nova: only a precopy is aborted") {
  auto& states = play("migration_completed");
  states.erase(states.begin(), states.end() - 3);
  abort_migration(api, server("web1"));
  CHECK(requests.back().method == Method::del);
  CHECK(error_of([this] { return abort_migration(api, server("web1")); }).code == Errc::refused);
}

TEST_CASE_FIXTURE(Recorded, "nova: a service is disabled with nemuri's reason") {
  disable(api, {"h1"});
  disable(api, {"h2"});
  CHECK(sent("/os-services/") ==
        std::vector<std::string>{R"({"status":"disabled","disabled_reason":"nemuri: asleep"})"});
}

TEST_CASE_FIXTURE(Recorded, "nova: a service is enabled only after new reports from the host") {
  const auto agent = [](const std::string& heartbeat) {
    return R"([{"host": "h1", "agent_type": "Open vSwitch agent", "alive": true, "heartbeat_timestamp": ")" +
           heartbeat + "\"}]";
  };
  const auto failure = [&] { return error_of([&] { return enable(api, {"h1"}); }).detail; };
  const auto reports = [&] {
    replies["/os-services?"] = {services_with(Json::object()),
                                services_with({{"updated_at", "later"}})};
  };
  CHECK(failure().starts_with("nova-compute does not report"));
  set_agents({agent("1")});
  reports();
  CHECK(failure().starts_with("Neutron's agent does not report"));
  CHECK(sent("/os-services/").empty());
  set_agents({agent("1"), agent("1"), agent("2")});
  reports();
  enable(api, {"h1"});
  CHECK(sent("/os-services/") == std::vector<std::string>{R"({"status":"enabled"})"});
}

TEST_CASE_FIXTURE(Recorded,
                  "nova: somebody else's reason stays, even if it comes during the wait") {
  replies["/os-services?"].push_back(
      services_with({{"disabled_reason", "new disks"}, {"updated_at", "later"}}));
  CHECK(has(error_of([this] { return enable(api, {"h1"}); }).detail, "new disks"));
  CHECK(error_of([this] { return disable(api, {"h1"}); }).code == Errc::refused);
  CHECK(sent("/os-services/").empty());
}

TEST_CASE_FIXTURE(Recorded,
                  "openstack: calls answer on the loop, and a destroyed driver does not") {
  write_clouds(
      "auth: {auth_url: 'http://127.0.0.1:1', application_credential_id: i, "
      "application_credential_secret: s}");
  reactor::Loop loop;
  auto cloud = make_cloud(loop, settings);
  std::vector<Errc> errors;
  const auto note = [&](const auto& result) { errors.push_back(result.error().code); };
  cloud->read({{"h1"}}, note);
  cloud->cordon({"h1"}, true, note);
  cloud->migrate({}, note);
  CHECK(errors.empty());
  while (errors.size() < 3)
    uv_run(loop.uv(), UV_RUN_ONCE);
  cloud->abort({"h1"}, {}, note);
  cloud.reset();
  uv_run(loop.uv(), UV_RUN_NOWAIT);
  CHECK(errors == std::vector(3, Errc::unreachable));
}
