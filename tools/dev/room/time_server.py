"""time_server.py ADDRESS: tells the time of this machine by SNTP (RFC 4330)."""
import socket
import struct
import sys
import time

SECONDS_FROM_1900 = 2208988800
HEADER = b"\x24\x01\x04\xec" + bytes(8) + b"ROOM"  # version 4, server, stratum 1

port = socket.socket(type=socket.SOCK_DGRAM)
port.bind((sys.argv[1], 123))
while True:
    question, client = port.recvfrom(512)
    now = struct.pack("!Q", int((time.time() + SECONDS_FROM_1900) * 2**32))
    port.sendto(HEADER + now + question[40:48] + now + now, client)
