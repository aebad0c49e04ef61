"""Makes the MongoDB server at the given address a replica set of one. The server's package has no shell."""

import socket
import struct
import sys

OP_MSG = 2013
OK = b"\x01ok\x00" + struct.pack("<d", 1)

# The BSON document {"replSetInitiate": 1, "$db": "admin"}.
fields = b"\x10replSetInitiate\x00" + struct.pack("<i", 1) + b"\x02$db\x00" + struct.pack("<i", 6) + b"admin\x00"
command = struct.pack("<i", len(fields) + 5) + fields + b"\x00"
with socket.create_connection((sys.argv[1], 27017), timeout=120) as server, server.makefile("rb") as replies:
    server.sendall(struct.pack("<iiiiIB", 21 + len(command), 1, 0, OP_MSG, 0, 0) + command)
    reply = replies.read(struct.unpack("<i", replies.read(4))[0] - 4)
if OK not in reply:
    sys.exit(repr(reply))
