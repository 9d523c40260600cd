"""Migrates between two real QEMUs without a guest, with TLS as libvirt sets it up, and watches the handshake."""
import contextlib
import json
import select
import socket
import subprocess
import tempfile
import time


class Qemu(contextlib.AbstractContextManager):
    def __init__(self, environment, *options):
        command = ["qemu-system-x86_64", "-machine", "none", "-nodefaults", "-display", "none", "-qmp", "stdio"]
        self.process = subprocess.Popen([*command, *options], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.DEVNULL, text=True, env=environment)
        self.ask("qmp_capabilities")

    def __exit__(self, *error):
        with self.process:
            self.process.kill()

    def ask(self, command, arguments=None):
        """Returns QEMU's answer, or None after an error."""
        print(json.dumps({"execute": command, "arguments": arguments or {}}), file=self.process.stdin, flush=True)
        for line in self.process.stdout:
            answer = json.loads(line)
            if "return" in answer or "error" in answer:
                return answer.get("return")
        return None

    def use_tls(self, endpoint, folder, priority):
        """False: QEMU refuses its own files."""
        credentials = {"qom-type": "tls-creds-x509", "id": "tls", "endpoint": endpoint, "dir": folder,
                       "verify-peer": True}
        if self.ask("object-add", {**credentials, **({"priority": priority} if priority else {})}) is None:
            return False
        self.ask("migrate-set-capabilities", {"capabilities": [{"capability": "return-path", "state": True}]})
        parameters = {"tls-creds": "tls", "tls-hostname": "migration.nemuri.invalid"}
        return self.ask("migrate-set-parameters", parameters) is not None


def relay(client, server):
    """Passes bytes on until one side closes its connection. Returns those of the server."""
    answers = b""
    with client, server, contextlib.suppress(ConnectionError):
        while ready := select.select([client, server], [], [], 60)[0]:
            data = ready[0].recv(65536)
            if not data:
                break
            if ready[0] is server:
                answers += data
            (client if ready[0] is server else server).sendall(data)
    return answers


def key_exchange(server_hello):
    """The cipher suite follows the session's id (RFC 8446, 4.1.3). Its first byte tells its family."""
    families = {0x00: "TLS 1.2, RSA", 0x13: "TLS 1.3", 0xC0: "TLS 1.2, ECDHE", 0xCC: "TLS 1.2, ECDHE"}
    return families[server_hello[44 + server_hello[43]]]


def migrate(source, target):
    """Returns the key exchange, or "failed".

    Each side is the folder of its certificates, a priority string or None, and its environment.
    """
    with (tempfile.TemporaryDirectory(prefix="nm-") as folder,
          Qemu(source[2]) as sender, Qemu(target[2], "-incoming", "defer") as receiver,
          socket.create_server(f"{folder}/relay", family=socket.AF_UNIX) as listener):
        if not (sender.use_tls("client", *source[:2]) and receiver.use_tls("server", *target[:2])):
            return "failed"
        receiver.ask("migrate-incoming", {"uri": f"unix:{folder}/target"})
        sender.ask("migrate", {"uri": f"unix:{folder}/relay"})
        listener.settimeout(60)
        server = socket.socket(socket.AF_UNIX)
        server.connect(f"{folder}/target")
        answers = relay(listener.accept()[0], server)
        while (status := sender.ask("query-migrate")["status"]) not in ("completed", "failed"):
            time.sleep(0.02)
        return key_exchange(answers) if status == "completed" else status
