"""Writes raw messages to a server whose API never answers: assistant_messages.py ST2"""

import json
import os
import signal
import socket
import subprocess
import sys

TIMEOUT = 120
MAX_CONCURRENT_CALLS = 32
PARSE_ERROR = -32700
INVALID_REQUEST = -32600

signal.alarm(TIMEOUT)
api = socket.create_server(("127.0.0.1", 0), backlog=2 * MAX_CONCURRENT_CALLS)
url = f"http://127.0.0.1:{api.getsockname()[1]}/api"
environment = {"HOME": os.environ["HOME"], "ST2_API_URL": url, "ST2_API_KEY": "key"}
server = subprocess.Popen([sys.argv[1], "mcp"], env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE)


def send(line):
    server.stdin.write((line if isinstance(line, bytes) else line.encode()) + b"\n")
    server.stdin.flush()


def exchange(line):
    send(line)
    answer = server.stdout.readline()
    assert len(answer) < 2000, answer[:2000]
    return json.loads(answer)


def message(method, params, **rest):
    """The id comes last, as some clients write it."""
    return json.dumps({"jsonrpc": "2.0", "method": method, "params": params, **rest})


def call(request_id, tool, arguments):
    return message("tools/call", {"name": tool, "arguments": arguments}, id=request_id)


def check_malformed_requests():
    def with_query(text):
        return call("it", "find_actions", {"query": "QUERY"}).replace('"QUERY"', text)

    for line, code, words in [
        (message("tools/call", [], id="it"), INVALID_REQUEST, "an object as params"),
        ('{"id": "it", "method": "ping"}', INVALID_REQUEST, "JSON-RPC 2.0"),
        (with_query("[" * 200 + "]" * 200), INVALID_REQUEST, "100 levels"),
        (with_query("[" + "{}," * 100_000 + "{}]"), INVALID_REQUEST, "100000 values"),
        (with_query('"' + "x" * (16 << 20) + '"'), INVALID_REQUEST, "16 MiB"),
        (with_query("NaN"), PARSE_ERROR, "valid JSON"),
        (with_query('"BYTE"').encode().replace(b"BYTE", b"\xff"), PARSE_ERROR, "valid JSON"),
        ('{"jsonrpc": "2.0", "id": "it", "method": "tools/ca', PARSE_ERROR, "valid JSON"),
    ]:
        answer = exchange(line)
        assert answer["id"] == "it" and answer["error"]["code"] == code and words in answer["error"]["message"], answer
    assert exchange(message("ping", {}, id=1.5))["id"] == 1.5
    assert exchange(message("tools/call", {"name": 5}, id=2))["id"] == 2
    assert exchange("not JSON")["id"] is None
    for unanswered in ["", message("notifications/initialized", []), '{"id": 3, "error": 1}']:
        send(unanswered)
    assert exchange(message("ping", {}, id=4))["id"] == 4


def check_refused_arguments():
    for tool, arguments, words in [
        ("list_executions", {"host": "x" * 100_000}, "host: the text is longer than 4096 bytes"),
        ("find_actions", {"x" * 100_000: 1}, "unknown field"),
        ("x" * 100_000, {}, "There is no tool"),
        ("find_actions", {"query": json.loads("[" * 90 + "]" * 90)}, "expected a string"),
        ("explain_execution", {"id": None}, "missing field `id`"),
        ("explain_execution", {"id": "0" * 24, "wait_seconds": "soon"}, "whole number"),
    ]:
        result = exchange(call(5, tool, arguments))["result"]
        assert result["isError"] and words in result["content"][0]["text"], result


def accept_call():
    """Returns the next connection with a request of a tool."""
    while True:
        connection, _ = api.accept()
        if b"/executions" in connection.recv(65536):
            return connection
        connection.close()


def check_cancellation():
    ids = range(100, 100 + MAX_CONCURRENT_CALLS)
    for request_id in ids:
        send(call(request_id, "list_executions", {}))
    connections = [accept_call() for _ in ids]
    assert "32 calls are running" in json.dumps(exchange(call(6, "list_executions", {})))
    for request_id in ids:
        send(message("notifications/cancelled", {"requestId": request_id}))
    assert all(connection.recv(1) == b"" for connection in connections)
    send(call(7, "list_executions", {}))
    accept_call().sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n[]")
    answer = json.loads(server.stdout.readline())
    assert answer["id"] == 7 and not answer["result"].get("isError"), answer


client = {"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": {"name": "test", "version": "1"}}
assert "result" in exchange(message("initialize", client, id=0))
send(message("notifications/initialized", {}))
check_malformed_requests()
check_refused_arguments()
check_cancellation()
server.stdin.close()
assert server.stdout.read() == b"" and server.wait() == 0
