"""cloud_services.py FOLDER NAME [ARGUMENT...]: runs a program of the lab's OpenStack, without Apache and systemd.

`stubs` stands in for Glance and Neutron. Its images are the files in FOLDER/images. It has no networks, and its
agents are those in FOLDER/agents.json.
"""
import importlib
import json
import pathlib
import socket
import socketserver
import sys
from wsgiref import simple_server

from cloud import IMAGES

PROGRAMS = {"keystone-manage": "keystone.cmd.manage", "nova-manage": "nova.cmd.manage", "nova-api": "nova.cmd.api_os_compute",
            "nova-conductor": "nova.cmd.conductor", "nova-scheduler": "nova.cmd.scheduler", "nova-compute": "nova.cmd.compute"}
IMAGE = {"status": "active", "disk_format": "raw", "container_format": "bare", "min_ram": 0, "min_disk": 0, "visibility": "public"}
GUEST = {"kernel_id": IMAGES["kernel"], "ramdisk_id": IMAGES["ramdisk"], "hw_serial_port_count": "2",
         "os_command_line": "console=ttyS0 quiet panic=-1 no_timer_check tsc=reliable SEED=7"}


class Server(socketserver.ThreadingMixIn, simple_server.WSGIServer):
    request_queue_size = 64


def serve(port, application):
    simple_server.make_server("", port, application, Server).serve_forever()


def stub_answer(folder, words):
    files = {uuid: folder / "images" / name for name, uuid in IMAGES.items()}
    if words[-1] == "file":
        return files[words[-2]].read_bytes()
    if "schemas" in words:
        return {"name": "image", "properties": {key: {} for key in ("id", "name", "size", *IMAGE)}}
    if "images" in words:
        file = files[words[-1]]
        return {"id": words[-1], "name": file.name, "size": file.stat().st_size, **IMAGE,
                **(GUEST if file.name == "disk" else {})}
    if words[-1] == "agents" and (folder / "agents.json").exists():
        return {"agents": json.loads((folder / "agents.json").read_text())}
    return {words[-1].replace("-", "_"): []}


def stubs(folder):
    def application(request, respond):
        answer = stub_answer(folder, request["PATH_INFO"].split("/"))
        is_file = isinstance(answer, bytes)
        respond("200 OK", [("Content-Type", "application/octet-stream" if is_file else "application/json")])
        return [answer if is_file else json.dumps(answer).encode()]

    return application


def main(folder, name, *arguments):
    folder = pathlib.Path(folder)
    sys.argv = [name, *arguments]
    if name == "nova-compute":
        sys.argv += ["--config-file", "/etc/nova/nova.conf", "--config-file", f"{folder}/{socket.gethostname()}.conf"]
    if name == "keystone":
        return serve(5000, importlib.import_module("keystone.server.wsgi").initialize_public_application())
    if name == "placement":
        return serve(8778, importlib.import_module("placement.wsgi").init_application())
    if name == "stubs":
        return serve(9292, stubs(folder))
    return importlib.import_module(PROGRAMS[name]).main()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
