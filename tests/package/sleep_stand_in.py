#!/usr/bin/python3
"""Lets containers sleep: NAME=PID for each of them, with the PID of its first process.

If srvN (10.0.0.N) connects, this program stops all processes of that container and cuts its network. A Wake-on-LAN packet
for 52:54:00:00:00:0N continues it, and ends the connection.
"""
import contextlib
import os
import select
import signal
import socket
import subprocess
import sys

PORT = 9


def send_to_all(pid, number):
    for process in subprocess.run(["pgrep", "--ns", pid, "--nslist", "pid", "."], capture_output=True, text=True,
                                  check=False).stdout.split():
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(process), number)


def set_link(name, state):
    subprocess.run(["ip", "link", "set", name, state], check=True)


def main():
    pids = dict(argument.split("=") for argument in sys.argv[1:])
    calls = socket.create_server(("", PORT))
    packets = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    packets.bind(("", PORT))
    asleep = {}
    while True:
        ready, _, _ = select.select([calls, packets], [], [])
        if calls in ready:
            connection, (address, _) = calls.accept()
            name = f"srv{address.rpartition('.')[2]}"
            send_to_all(pids[name], signal.SIGSTOP)
            set_link(name, "down")
            asleep[name] = connection
        if packets in ready:
            name = f"srv{packets.recv(200)[11]}"  # six bytes of 255, then its address
            if name in asleep:
                set_link(name, "up")
                send_to_all(pids[name], signal.SIGCONT)
                asleep.pop(name).close()


if __name__ == "__main__":
    main()
