"""peer.py ADDRESS: the other end of the guests' TCP connections (tools/dev/workload/devices.h).

It answers each byte with the milliseconds since the byte before it.
"""
import contextlib
import socket
import struct
import sys
import threading
import time

PORT = 7000


def serve(connection):
    last = time.monotonic()
    with connection, contextlib.suppress(OSError):
        while connection.recv(1):
            now = time.monotonic()
            connection.sendall(struct.pack("!I", int((now - last) * 1000)))
            last = now


def main(address):
    server = socket.create_server((address, PORT))
    while True:
        threading.Thread(target=serve, args=(server.accept()[0],), daemon=True).start()


if __name__ == "__main__":
    main(*sys.argv[1:])
