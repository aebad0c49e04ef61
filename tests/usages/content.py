"""The files of packs. A `ref` is `PACK.NAME`."""

from __future__ import annotations

from .usage import Json

TEXT = {"type": "string"}


def pack(name: str, edition: int = 1, **fields: Json) -> dict[str, Json]:
    manifest = {"ref": name, "name": name, "description": "A pack.", "version": "1.0.0", "author": "Ana"}
    return {f"{name}/pack.yaml": manifest | ({"edition": edition} if edition > 1 else {}) | fields}


def resource(folder: str, ref: str, **fields: Json) -> dict[str, Json]:
    owner, name = ref.split(".")
    return {f"{owner}/{folder}/{name}.yaml": {"name": name} | fields}


def fixed(value: Json) -> Json:
    return {"default": value, "immutable": True}


def action(ref: str, runner: str, parameters: Json = None, **fields: Json) -> dict[str, Json]:
    return resource("actions", ref, runner_type=runner, parameters=parameters or {}, **fields)


def command(ref: str, cmd: str, parameters: Json = None, runner: str = "local-shell-cmd", **fields: Json) -> dict[str, Json]:
    return action(ref, runner, {"cmd": fixed(cmd)} | (parameters or {}), **fields)


def with_file(ref: str, runner: str, path: str, source: Json, parameters: Json, **fields: Json) -> dict[str, Json]:
    owner, name = ref.split(".")
    entry_point = path.format(name)
    return action(ref, runner, parameters, entry_point=entry_point, **fields) | {f"{owner}/actions/{entry_point}": source}


def script(ref: str, text: str, parameters: Json = None, runner: str = "local-shell-script") -> dict[str, Json]:
    return with_file(ref, runner, "{}.py" if "python" in text.partition("\n")[0] else "{}.sh", text, parameters)


def python(ref: str, expression: str, parameters: Json = None, imports: str = "") -> dict[str, Json]:
    """Returns a Python action whose result is the expression."""
    source = f"{imports}\nfrom st2common.runners.base_action import Action\n\n\nclass Main(Action):\n"
    source += f"    def run(self, **given):\n        return {expression}\n"
    return with_file(ref, "python-script", "{}.py", source, parameters)


def orquesta(ref: str, parameters: Json, tasks: Json, **definition: Json) -> dict[str, Json]:
    """Returns a workflow. Unless it has an output, that is the variable `out`."""
    whole = {"version": 1.0, "tasks": tasks, "output": [{"out": "<% ctx(out) %>"}]} | definition
    whole |= {"vars": [{"out": None}, *definition.get("vars", [])]} | ({"input": list(parameters)} if parameters else {})
    return with_file(ref, "orquesta", "workflows/{}.yaml", whole, parameters)


def task(ref: str, given: Json, then: str | None = None, **published: str) -> dict[str, Json]:
    """Returns a task of a workflow, which by default publishes its stdout as `out`."""
    variables = [{name: value} for name, value in (published or {"out": "<% result().stdout %>"}).items()]
    transition = {"when": "<% succeeded() %>", "publish": variables} | ({"do": then} if then else {})
    return {"action": ref, "next": [transition]} | ({"input": given} if given else {})


def chain(ref: str, parameters: Json, *links: Json) -> dict[str, Json]:
    """Returns an action chain, whose result has what its links publish."""
    shown = {"display_published": {"type": "boolean", "default": True}}
    return with_file(ref, "action-chain", "chains/{}.yaml", {"chain": links}, parameters | shown)


def steps(ref: str, parameters: Json, *main: Json, **fields: Json) -> dict[str, Json]:
    """Returns a workflow with steps. Unless it has an output, that is the stdout of its last step."""
    output = {"output": {"out": f"{{{{ steps.{main[-1]['name']}.stdout }}}}"}}
    return resource("actions", ref, parameters=parameters, steps=main, **(output | fields))


def rule(ref: str, runs: str, parameters: Json, **fields: Json) -> dict[str, Json]:
    """Returns a rule, by default for the webhook whose URL is its name."""
    trigger = {"trigger": {"type": "core.st2.webhook", "parameters": {"url": ref.split(".")[1]}}}
    return resource("rules", ref, enabled=True, action={"ref": runs, "parameters": parameters}, **(trigger | fields))


def policy(ref: str, covers: str, kind: str, **parameters: Json) -> dict[str, Json]:
    return resource("policies", ref, resource_ref=covers, policy_type=f"action.{kind}", parameters=parameters)
