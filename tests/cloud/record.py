#!/usr/bin/python3
"""Records the answers in tests/openstack/answers. It needs a new `tools/lab up 3 --cloud`, and no controller."""
import contextlib
import json
import pathlib
import sys
import time

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(TESTS.parent / "tools/dev/lab"))
from cloud import Admin, Refusal, wait  # noqa: E402

admin = Admin()


def keep(name, answer):
    (TESTS / "openstack/answers" / f"{name}.json").write_text(json.dumps(answer, sort_keys=True) + "\n")


def keep_refusal(name, *request):
    try:
        admin(*request)
        sys.exit(f"{name}: was not refused")
    except Refusal as refusal:
        keep(name, json.loads(refusal.body))


def migrate(server, host):
    return "POST", "compute", f"/servers/{server}/action", {"os-migrateLive": {"host": host, "block_migration": False}}


def keep_migration(name, server, host):
    """Each state of the list, from the request to the end."""
    path = f"/os-migrations?migration_type=live-migration&instance_uuid={server}"
    states, last = [admin("GET", "compute", path)], None
    admin(*migrate(server, host))
    while last not in ("completed", "error"):
        time.sleep(0.5)
        answer = admin("GET", "compute", path)
        new = [one for one in answer["migrations"] if one not in states[0]["migrations"]]
        if new and new[0]["status"] != last:
            last = new[0]["status"]
            states.append(answer)
        if last == "running":
            with contextlib.suppress(Refusal):  # it has switched meanwhile
                admin("POST", "compute", f"/servers/{server}/migrations/{new[0]['id']}/action", {"force_complete": None})
    keep(name, states)


def log_in(role):
    auth = admin.credential(role)["auth"]
    return admin.send("POST", "identity", "/auth/tokens", {"auth": {"identity": {
        "methods": ["application_credential"],
        "application_credential": {"id": auth["application_credential_id"], "secret": auth["application_credential_secret"]}}}})


def main():
    """web1 and web2 keep apart, on h3 and h2. db is stopped on h2. h1 is empty, cordoned, and in another zone."""
    group = admin("POST", "compute", "/os-server-groups", {"server_group": {"name": "web", "policy": "anti-affinity"}})
    web1, _ = (admin.boot(name, host, group["server_group"]["id"]) for name, host in (("web1", "h1"), ("web2", "h2")))
    db = admin.boot("db", "h2")
    keep_migration("migration_refused", web1, "h2")
    keep_migration("migration_completed", web1, "h3")
    admin("POST", "compute", f"/servers/{db}/action", {"os-stop": None})
    wait(lambda: admin.server(db)["status"] == "SHUTOFF", "db stops")
    keep_refusal("conflict", *migrate(db, "h1"))
    zone = admin("POST", "compute", "/os-aggregates", {"aggregate": {"name": "cellar", "availability_zone": "cellar"}})
    admin("POST", "compute", f"/os-aggregates/{zone['aggregate']['id']}/action", {"add_host": {"host": "h1"}})
    admin("PUT", "compute", f"/os-services/{admin.service('h1')['id']}", {"status": "disabled", "disabled_reason": "nemuri: asleep"})
    for name, path in {"services": "/os-services?binary=nova-compute", "servers": "/servers/detail?all_tenants=true",
                       "hypervisors": "/os-hypervisors/detail", "aggregates": "/os-aggregates",
                       "flavors": "/flavors/detail?is_public=None", "groups": "/os-server-groups?all_projects=true"}.items():
        keep(name, admin("GET", "compute", path))
    keep("candidates", admin("GET", "placement", "/allocation_candidates?resources=MEMORY_MB:1"))
    since = admin.server(db)["updated"]
    admin("DELETE", "compute", f"/servers/{db}")
    wait(lambda: db not in str(admin("GET", "compute", "/servers")), "db is deleted")
    keep("servers_changed", admin("GET", "compute", f"/servers/detail?all_tenants=true&changes-since={since}"))
    keep("token", log_in("admin")[1])
    admin.token, admin.until = log_in("member")[0]["X-Subject-Token"], time.time() + 100
    keep_refusal("forbidden", "GET", "compute", "/os-services")


if __name__ == "__main__":
    main()
