"""order.py PORT LINE: gives one order to a guest by its serial port (a socket, or ADDRESS:NUMBER) and prints the reply.

The connection stays open until the reply is there: QEMU drops one that is shut for writing. A ping
goes first, as the answer to a predecessor's order may still be on its way. A guest that boots loses
the ping, so it is repeated.
"""
import os
import select
import socket
import sys
import time

LIMIT_S = 50 if sys.argv[-1] == "verify" else 20  # `verify` reads the disk, and waits for the TCP peer


def replies(connection):
    """The lines of the guest, and None after each silent second."""
    end = time.monotonic() + LIMIT_S
    rest = b""
    while time.monotonic() < end:
        if not select.select([connection], [], [], 1)[0]:
            yield None
            continue
        rest += connection.recv(4096) or sys.exit("the guest's port was closed")
        *lines, rest = rest.replace(b"\r", b"\n").split(b"\n")
        yield from (line.decode(errors="replace") for line in lines if line)


def connect(path):
    if not path.startswith("/"):
        return socket.create_connection(path.split(":"), LIMIT_S)
    os.chdir(os.path.dirname(path))  # a socket's path may be 107 bytes at most
    connection = socket.socket(socket.AF_UNIX)
    connection.settimeout(LIMIT_S)
    connection.connect(os.path.basename(path))
    return connection


def main(port, line):
    connection = connect(port)
    word = f"{os.getpid()}.{time.monotonic_ns()}"
    answers, answer, pong = replies(connection), None, f"ok pong {word}"
    while answer != pong:
        if answer is None:
            connection.sendall(f"\nping {word}\n".encode())
        answer = next(answers)
    connection.sendall(f"{line}\n".encode())
    verdict, _, text = next(answer for answer in answers if answer not in (None, pong)).partition(" ")
    print(text)
    return 0 if verdict == "ok" else 1


if __name__ == "__main__":
    try:
        sys.exit(main(*sys.argv[1:]))
    except (OSError, StopIteration) as error:
        print(f"no answer within {LIMIT_S} s ({error})")
        sys.exit(1)
