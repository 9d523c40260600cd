"""cloud.py COMMAND LAB [ARGUMENT...]: sets up the lab's OpenStack, and calls its APIs as their admin."""
import json
import os
import pathlib
import sys
import time

ADDRESS = "10.77.0.61"
URLS = {"identity": f"http://{ADDRESS}:5000/v3", "compute": f"http://{ADDRESS}:8774/v2.1",
        "placement": f"http://{ADDRESS}:8778", "network": f"http://{ADDRESS}:9292", "image": f"http://{ADDRESS}:9292"}
VERSIONS = {"compute": "compute 2.80", "placement": "placement 1.36"}
IMAGES = {name: f"1ab00000-0000-4000-8000-00000000000{n}" for n, name in enumerate(("disk", "kernel", "ramdisk"))}
HOST_MIB, SERVER_MIB = 512, 128  # a host has room for four servers

LOGIN = {"auth_type": "password", "auth_url": URLS["identity"], "username": "admin", "password": "lab",
         "project_name": "admin", "user_domain_id": "default", "project_domain_id": "default"}


def database(name):
    return {"connection": f"mysql+pymysql://root@{ADDRESS}/{name}"}


def write_ini(path, sections):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(f"[{name}]\n" + "".join(f"{key} = {value}\n" for key, value in keys.items())
                            for name, keys in sections.items()))


def nova_conf():
    total_mib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") >> 20
    return {
        "DEFAULT": {"transport_url": f"rabbit://guest:guest@{ADDRESS}/", "state_path": "/run/nova",
                    "instances_path": "/srv/shared", "compute_driver": "libvirt.LibvirtDriver", "osapi_compute_workers": 1,
                    "reserved_host_memory_mb": total_mib - HOST_MIB, "ram_allocation_ratio": 1, "disk_allocation_ratio": 10,
                    "rpc_response_timeout": 180,
                    # If a server is deleted during its migration, Nova may leave it running until this task.
                    "running_deleted_instance_poll_interval": 20},
        "conductor": {"workers": 1}, "scheduler": {"workers": 1}, "vnc": {"enabled": False},
        "api_database": database("nova_api"), "database": database("nova"),
        "oslo_concurrency": {"lock_path": "/run/nova"}, "workarounds": {"disable_rootwrap": True},
        "wsgi": {"api_paste_config": "/usr/share/nova-common/api-paste.ini"},
        # A slow first pass, so that a test can act before its end.
        "libvirt": {"virt_type": "qemu", "cpu_mode": "none", "live_migration_permit_post_copy": True,
                    "live_migration_bandwidth": 1},
        "keystone_authtoken": {**LOGIN, "service_type": "compute"},
        "glance": {"endpoint_override": URLS["image"]}, "placement": LOGIN, "neutron": LOGIN}


def configure(lab):
    """Writes the files in cloud/etc, which each machine of the lab copies."""
    folder = pathlib.Path(lab, "cloud")
    write_ini(folder / "etc/keystone/keystone.conf", {
        "database": database("keystone"), "identity": {"password_hash_rounds": 4}, "token": {"expiration": 300},
        "cache": {"enabled": True, "backend": "dogpile.cache.memory"}})
    write_ini(folder / "etc/placement/placement.conf", {
        "placement_database": {**database("placement"), "sync_on_startup": True}, "keystone_authtoken": LOGIN})
    write_ini(folder / "etc/nova/nova.conf", nova_conf())
    (folder / "etc/rabbitmq").mkdir()
    (folder / "etc/rabbitmq/rabbitmq.conf").write_text("loopback_users = none\n")
    for host in pathlib.Path(lab, "hosts").glob("h*"):
        address = f"10.77.0.{host.name[1:]}"
        write_ini(folder / f"{host.name}.conf", {"DEFAULT": {"my_ip": address},
                                                 "serial_console": {"enabled": True, "proxyclient_address": address}})


class Refusal(RuntimeError):
    def __init__(self, what, body):
        super().__init__(f"{what} {body}")
        self.body = body


class Admin:
    def __init__(self):
        self.token, self.until = "", 0
        self.log_in()

    def log_in(self):
        domain = {"id": "default"}
        password = {"user": {"name": "admin", "domain": domain, "password": LOGIN["password"]}}
        headers, answer = self.send("POST", "identity", "/auth/tokens", {"auth": {
            "identity": {"methods": ["password"], "password": password},
            "scope": {"project": {"name": "admin", "domain": domain}}}})
        self.token, self.user, self.until = headers["X-Subject-Token"], answer["token"]["user"]["id"], time.time() + 100

    def send(self, method, service, path, body):
        import urllib.request  # not at the top: Nova must patch the sockets first
        request = urllib.request.Request(URLS[service] + path, json.dumps(body).encode() if body else None, {
            "X-Auth-Token": self.token, "Content-Type": "application/json", "Accept": "application/json",
            "OpenStack-API-Version": VERSIONS.get(service, "")}, method=method)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=120) as answer:
                return answer.headers, json.loads(answer.read() or "null")
        except urllib.error.HTTPError as error:
            raise Refusal(f"{method} {path}: {error.code}", error.read().decode()) from None

    def __call__(self, method, service, path, body=None):
        if time.time() > self.until:
            self.log_in()
        return self.send(method, service, path, body)[1]

    def credential(self, role):
        """An entry of clouds.yaml."""
        made = self("POST", "identity", f"/users/{self.user}/application_credentials", {"application_credential": {
            "name": f"{role}-{time.time()}", "roles": [{"name": role}]}})["application_credential"]
        return {"auth_type": "v3applicationcredential", "auth": {
            "auth_url": URLS["identity"], "application_credential_id": made["id"], "application_credential_secret": made["secret"]}}

    def service(self, host):
        return self("GET", "compute", f"/os-services?host={host}")["services"][0]

    def server(self, uuid):
        return self("GET", "compute", f"/servers/{uuid}")["server"]

    def boot(self, name, host=None, group=None, flavor="1"):
        """Returns the UUID when the server is active."""
        server = {"name": name, "flavorRef": flavor, "imageRef": IMAGES["disk"], "networks": "none", **({"host": host} if host else {})}
        hints = {"os:scheduler_hints": {"group": group}} if group else {}
        uuid = self("POST", "compute", "/servers", {"server": server, **hints})["server"]["id"]
        wait(lambda: self.server(uuid)["status"] != "BUILD", f"{name} is built")
        if self.server(uuid)["status"] != "ACTIVE":
            raise RuntimeError(f"{name} has not started: {self.server(uuid).get('fault')}")
        return uuid


def wait(condition, what, within=600):
    end = time.monotonic() + within
    while not condition():
        if time.monotonic() > end:
            raise RuntimeError(f"not within {within} s: {what}")
        time.sleep(2)


def register(lab):
    """Fills Keystone's catalog, and writes clouds.yaml."""
    admin = Admin()
    for kind in ("compute", "placement", "network"):
        service = admin("POST", "identity", "/services", {"service": {"type": kind, "name": kind}})["service"]["id"]
        admin("POST", "identity", "/endpoints", {"endpoint": {
            "service_id": service, "interface": "public", "url": URLS[kind], "region_id": "lab"}})
    path = pathlib.Path(lab, "cloud/clouds.yaml")
    path.touch(0o600)
    path.write_text(json.dumps({"clouds": {"lab": admin.credential("admin"), "member": admin.credential("member")}}, indent=1))


def finish(_, count):
    """Adds the flavor, and waits for so many computes."""
    admin = Admin()
    admin("POST", "compute", "/flavors", {"flavor": {"id": "1", "name": "lab", "ram": SERVER_MIB, "vcpus": 1, "disk": 1}})
    wait(lambda: len(admin("GET", "placement", "/resource_providers?resources=VCPU:1")["resource_providers"]) == int(count),
         "each nova-compute has reported")


COMMANDS = {
    "configure": configure, "register": register, "finish": finish,
    "server": lambda _, name, host=None: print(Admin().boot(name, host)),
    "call": lambda _, method, where, body="null": print(json.dumps(
        Admin()(method, where.partition("/")[0], "/" + where.partition("/")[2], json.loads(body)), indent=1))}

if __name__ == "__main__":
    try:
        COMMANDS[sys.argv[1]](*sys.argv[2:])
    except (RuntimeError, OSError) as failure:
        sys.exit(f"lab: cloud: {failure}")
