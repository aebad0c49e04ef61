"""Servers and proxies on the loopback interface. A server's response names the route that the request took."""

import contextlib
import select
import socket
import ssl
import threading
from collections.abc import Callable
from urllib.parse import urlsplit

from certificates import Certificate, bundle

TIMEOUT = 30

# What each proxy saw, by the address from which it connects to the server.
_routes: dict[tuple[str, int], str] = {}


def tls(*chain: Certificate, version: str = "TLSv1_3", ciphers: str = "ALL", curve: str = "") -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.set_ciphers(f"{ciphers}:@SECLEVEL=0")
    context.minimum_version = context.maximum_version = ssl.TLSVersion[version]
    context.load_cert_chain(bundle(*chain), chain[0].key)
    if curve:
        context.set_ecdh_curve(curve)
    return context


def listen(handle: Callable[[socket.socket], None], context: ssl.SSLContext | None = None) -> str:
    """Starts a server, and returns its host and port."""
    listener = socket.create_server(("127.0.0.1", 0))

    def serve(client: socket.socket) -> None:
        client.settimeout(TIMEOUT)
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(OSError), context.wrap_socket(client, server_side=True) if context else client as stream:
            handle(stream)

    def accept() -> None:
        while True:
            threading.Thread(target=serve, args=[listener.accept()[0]], daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    return f"localhost:{listener.getsockname()[1]}"


def _read(client: socket.socket, count: int) -> bytes:
    data = b"".join(client.recv(1) for _ in range(count))
    if len(data) < count:
        raise ConnectionError
    return data


def _read_until(client: socket.socket, end: bytes) -> str:
    data = b""
    while not data.endswith(end):
        data += _read(client, 1)
    return data.removesuffix(end).decode()


def origin(client: socket.socket) -> None:
    """Responds, and closes the connection without TLS's `close_notify`."""
    path = _read_until(client, b"\r\n\r\n").split()[1]
    route = _routes.pop(client.getpeername(), "direct")
    length = {"/unsized": "", "/truncated": "Content-Length: 999\r\n"}.get(path, f"Content-Length: {len(route)}\r\n")
    client.sendall(f"HTTP/1.0 200 OK\r\n{length}\r\n{route}".encode())


def _relay(client: socket.socket, port: int, route: str, request: bytes = b"") -> None:
    with socket.create_connection(("127.0.0.1", port), TIMEOUT) as server:
        _routes[server.getsockname()] = f"{client.getsockname()} {route}"
        server.sendall(request)
        while (ready := select.select([client, server], [], [], TIMEOUT)[0]) and (data := ready[0].recv(65536)):
            (server if ready[0] is client else client).sendall(data)


def http_proxy(client: socket.socket) -> None:
    first, *headers = _read_until(client, b"\r\n\r\n").split("\r\n")
    method, target, _ = first.split()
    route = f"{method} {target} {[line for line in headers if line.startswith('Proxy-Authorization')]}"
    if method == "CONNECT":
        client.sendall(b"HTTP/1.0 200 Connection established\r\n\r\n")
        _relay(client, int(target.rpartition(":")[2]), route)
    else:
        _relay(client, urlsplit(target).port or 0, route, b"GET / HTTP/1.0\r\n\r\n")


def refusing_proxy(client: socket.socket) -> None:
    client.recv(65536)
    client.sendall(b"HTTP/1.0 407 Proxy Authentication Required\r\n\r\n")


def socks4_proxy(client: socket.socket) -> None:
    head = _read(client, 8)
    _read_until(client, b"\0")
    host = "an address" if head[4] else _read_until(client, b"\0")
    client.sendall(b"\0\x5a" + bytes(6))
    _relay(client, int.from_bytes(head[2:4], "big"), host)


def socks5_proxy(client: socket.socket) -> None:
    def field() -> bytes:
        return _read(client, _read(client, 1)[0])

    _read(client, 1)
    method, login = max(field()), None
    client.sendall(bytes([5, method]))
    if method:
        _read(client, 1)
        login = field(), field()
        client.sendall(b"\1\0")
    kind = _read(client, 4)[3]
    host = field() if kind == 3 else _read(client, 4 if kind == 1 else 16)
    port = int.from_bytes(_read(client, 2), "big")
    client.sendall(b"\5\0\0\1" + bytes(6))
    _relay(client, port, f"{host.decode() if kind == 3 else 'an address'} {login}")
