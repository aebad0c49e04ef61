"""Calls tools with the official client: assistant_calls.py ST2 API_URL KEY"""

import asyncio
import json
import os
import subprocess
import sys
from pathlib import Path

from mcp import ClientSession, StdioServerParameters
from mcp.client.stdio import stdio_client

ST2, URL, KEY = sys.argv[1:]
ENVIRONMENT = {"HOME": os.environ["HOME"], "ST2_API_URL": URL, "ST2_API_KEY": KEY}
PAGE_SIZE = 25


async def check_schemas(session):
    tools = {tool.name: tool.model_dump(by_alias=True)["inputSchema"] for tool in (await session.list_tools()).tools}
    for schema in tools.values():
        assert not any(word in json.dumps(schema) for word in ("$ref", "$defs", "anyOf", "oneOf", "null")), schema
        assert all(isinstance(argument["type"], str) for argument in schema["properties"].values()), schema
    assert {"failed", "running"} <= set(tools["list_executions"]["properties"]["status"]["enum"])


async def check_order(call):
    runs = [await call("run_action", action="core.echo", parameters={"message": "first"})]
    for number in range(PAGE_SIZE + 1):
        # An argument is null if the model has nothing to put there.
        runs.append(await call("run_action", action="core.echo", parameters={"message": str(number)}, again_after=None))
    for since in ("1h", None):
        first = await call("list_executions", since=since, action=None, status=None, after=None)
        second = await call("list_executions", since=since, after=first["next_after"])
        listed = first["executions"] + second["executions"]
        assert [row["id"] for row in listed] == [run["id"] for run in reversed(runs)], since


async def check_concurrency(call):
    gate = Path.home() / "gate"
    command = f"cmd=until [ -e {gate} ]; do sleep 0.1; done"
    subprocess.run([ST2, "run", "core.local", command, "--async"], env=ENVIRONMENT, check=True)
    [run] = (await call("list_executions", action="core.local"))["executions"]
    waits = [asyncio.create_task(call("explain_execution", id=run["id"], wait_seconds=it)) for it in (30, "30", 30.0)]
    await asyncio.sleep(0)
    assert "next" in await call("explain_execution", id=run["id"], wait_seconds=None)
    assert (await call("find_actions", query=None))["total"] > 0
    assert not any(wait.done() for wait in waits)
    gate.touch()
    assert [answer["status"] for answer in await asyncio.gather(*waits)] == ["succeeded"] * 3

    repeats = await asyncio.gather(*(call("run_action", action="core.noop", parameters=None) for _ in range(4)))
    assert len({repeat["id"] for repeat in repeats}) == 1, repeats


async def main():
    server = StdioServerParameters(command=ST2, args=["mcp", "--allow", "core.echo,core.noop"], env=ENVIRONMENT)
    async with stdio_client(server) as streams, ClientSession(*streams) as session:
        await session.initialize()

        async def call(tool, **arguments):
            result = (await session.call_tool(tool, arguments)).model_dump(by_alias=True)
            assert not result["isError"], result
            return json.loads(result["content"][0]["text"])

        await check_schemas(session)
        await check_order(call)
        await check_concurrency(call)


asyncio.run(asyncio.wait_for(main(), 180))
