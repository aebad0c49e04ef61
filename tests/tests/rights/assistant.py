"""Plays the assistant: assistant.py ST2 API_URL ASSISTANTS_KEY ADMINISTRATORS_KEY"""

import asyncio
import json
import os
import subprocess
import sys
from contextlib import asynccontextmanager
from pathlib import Path

from mcp import ClientSession, StdioServerParameters
from mcp.client.stdio import stdio_client

ST2, URL, KEY, ADMIN_KEY = sys.argv[1:]
AWKWARD = "it's {{ 7 * 7 }} <% 1 %> $(id)"


def environment(key, url=URL):
    return {"HOME": os.environ["HOME"], "ST2_API_URL": url, "ST2_API_KEY": key}


@asynccontextmanager
async def connect(env, *options):
    server = StdioServerParameters(command=ST2, args=["mcp", *options], env=env)
    async with stdio_client(server) as streams, ClientSession(*streams) as session:
        await session.initialize()
        tools = [tool.name for tool in (await session.list_tools()).tools]
        assert ("run_action" in tools) == bool(options), tools

        async def call(tool, fails_with=None, **arguments):
            result = (await session.call_tool(tool, arguments)).model_dump(by_alias=True)
            text = result["content"][0]["text"]
            assert bool(result["isError"]) == bool(fails_with) and (fails_with or "") in text, text
            return text if fails_with else json.loads(text)

        yield call


async def result_of(call, run):
    while "next" in run:
        run = await call("explain_execution", id=run["id"], wait_seconds=30)
    return run["result"]


async def output_of(call, run, end=None, **search):
    pieces = [end or await call("read_output", id=run["id"], **search)]
    while pieces[0]["earlier"]:
        pieces.insert(0, await call("read_output", id=run["id"], earlier=pieces[0]["earlier"], **search))
    return [piece["output"] for piece in pieces]


async def investigate(call):
    [failed] = (await call("list_executions", status="failed", host="box", since="12h"))["executions"]
    assert "No space left" in json.dumps((await call("explain_execution", id=failed["id"]))["failure"])
    pieces = await output_of(call, failed)
    assert all(len(piece) <= 16_000 for piece in pieces)
    lines = "".join(pieces).splitlines()
    odd = [line for line in lines if not line.isdigit()]
    assert odd == ["No space left on device"], odd
    assert [int(line) for line in lines if line.isdigit()] == list(range(1, 20_001))
    # A search that takes long returns what it has found so far.
    assert "".join(await output_of(call, failed, contains="9999")).split() == ["9999", "19999"]
    await call("list_executions", since="last night", fails_with="such as 12h")
    await call("explain_execution", execution="1", fails_with="Invalid arguments")
    await call("run_action", action="ops.backup", fails_with="--allow")


async def read_while_running(call):
    gate = Path.home() / "gate"
    subprocess.run([ST2, "run", "ops.count", f"gate={gate}", "--async"], env=environment(ADMIN_KEY), check=True)
    [run] = (await call("list_executions", action="ops.count"))["executions"]
    while not (end := await call("read_output", id=run["id"]))["output"].endswith("20000\n"):
        await asyncio.sleep(0.1)
    last_matches = await call("read_output", id=run["id"], contains="1")
    gate.touch()
    await result_of(call, await call("explain_execution", id=run["id"]))
    expected = [str(number) for number in range(1, 20_001)]
    assert "".join(await output_of(call, run, end)).split() == expected
    matches = "".join(await output_of(call, run, last_matches, contains="1")).split()
    assert matches == [line for line in expected if "1" in line]
    await call("read_output", id=run["id"], earlier="yesterday", fails_with="previous call")


async def fix(call):
    [found] = (await call("find_actions", query="free space"))["actions"]
    assert "dir" in (await call("describe_action", action=found["action"]))["parameters"]
    await call("run_action", action=found["action"], fails_with="dir")
    runs = []
    while len(runs) < 2 or "approval_url" not in runs[-1]:
        runs.append(await call("run_action", action=found["action"], parameters={"dir": AWKWARD}))
    assert len({run["id"] for run in runs}) == 1
    [inquiry] = [part for part in runs[-1]["approval_url"].split("/") if len(part) == 24]
    subprocess.run([ST2, "inquiry", "approve", inquiry], env=environment(ADMIN_KEY), check=True)
    assert (await result_of(call, runs[-1]))["output"] == {"said": f"freed {AWKWARD}"}


async def main():
    async with connect(environment(KEY), "--allow", "ops.free_*") as call:
        await investigate(call)
        await fix(call)
    async with connect(environment(ADMIN_KEY), "--allow", "ops.greet") as call:
        await read_while_running(call)
        for parameter, value in [("cmd", "id"), ("sudo", True)]:
            await call("run_action", action="ops.greet", parameters={parameter: value}, fails_with=parameter)
        greet = {"action": "ops.greet", "parameters": {"who": AWKWARD}}
        await call("run_action", **greet, again_after="0" * 24, fails_with="again_after")
        run = await call("run_action", **greet)
        assert (await result_of(call, run))["stdout"] == AWKWARD
        assert (await call("run_action", **greet, again_after=run["id"]))["id"] != run["id"]
    async with connect(environment("wrong")) as call:
        await call("find_actions", fails_with="ST2_API_KEY")
    async with connect(environment(KEY, "http://127.0.0.1:1/api")) as call:
        await call("find_actions", fails_with="ST2_API_URL")


asyncio.run(asyncio.wait_for(main(), 180))
