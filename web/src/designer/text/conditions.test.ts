import { expect, it } from "vitest";
import { applyChanges, type Change } from "../../definitions/changes.ts";
import { Source } from "../../definitions/source.ts";
import { analyze } from "../analysis/analyze.ts";
import { defaultWhen, summarize } from "./conditions.ts";
import {
  addTask,
  connect,
  disconnect,
  insertTask,
  reconnect,
  replaceAction,
  separate,
} from "./operations.ts";

const TEXT = `tasks:
  a:
    action: core.noop
    next:
      - when: <% succeeded() %> # usually
        publish: x=1
        do: b
      - when: <% failed() %>
        do: b
  b:
    action: core.ask
`;
const SUCCESS = { from: "a", transition: 0, to: "b" };
const FAILURE = { ...SUCCESS, transition: 1 };
const BOTH = ["a Success b", "a Failure b"];

const edited = (make: (source: Source) => Change | Change[], text = TEXT): string =>
  applyChanges(text, [make(new Source(text))].flat());
const edgesIn = (text: string): string[] | undefined =>
  analyze(text).analysis?.drawing.edges.map(({ from, label, to }) => `${from} ${label} ${to}`);

it("makes whatever follows core.ask depend on the response", () => {
  expect(edgesIn(edited(source => addTask(source, "c", "core.noop", "b")))).toEqual([
    ...BOTH,
    "b Answered yes c",
  ]);
  expect(edgesIn(edited(source => connect(source, "b", "a")))).toContain("b Answered yes a");
  expect(edgesIn(edited(source => insertTask(source, SUCCESS, "c", "core.ask")))).toContain(
    "c Answered yes b",
  );
  const asking = edited(source => replaceAction(source, "a", "core.ask"));
  expect(edgesIn(asking)).toEqual(["a Answered yes b", "a Failure b"]);
  const withNo = asking.replace("failed()", "succeeded() and not result().response.continue");
  expect(edgesIn(edited(source => replaceAction(source, "a", "core.approve"), withNo))).toEqual([
    "a Approved b",
    "a Not approved b",
  ]);
});

it("takes the condition from the form's schema", () => {
  const ask = (properties: unknown) => ({
    action: "core.ask",
    input: { schema: { properties, required: ["env"] } },
  });
  const flags = ask({ notify: { type: "boolean" }, approved: { type: "boolean" } });
  expect(defaultWhen(flags, "success", "yaql")).toBe(
    '<% succeeded() and result().response.get("approved") %>',
  );
  expect(defaultWhen(ask({ env: { enum: ["test", "live"] } }), "success", "jinja")).toBe(
    '{{ succeeded() and result().response.env == "test" }}',
  );
  expect(defaultWhen(ask({ code: { type: "string" } }), "success", "yaql")).toBe("<% succeeded() %>");
});

it("warns when the form loses the field that a condition reads", () => {
  const text = edited(source => connect(source, "b", "noop"));
  expect(analyze(text).analysis?.warnings).toEqual([]);
  const changed = edited(
    source => source.set(["tasks", "b", "input", "schema"], { properties: { ok: {} } }),
    text,
  );
  expect(analyze(changed).analysis?.warnings).toMatchObject([
    { task: "b", message: expect.stringContaining("“continue”") },
  ]);
});

it("calls a condition a success or a failure only if it is one", () => {
  const outcomeOf = (when: string): string => summarize({}, when).outcome;
  expect(outcomeOf("{{failed()}}")).toBe("failure");
  expect(outcomeOf("<% succeeded() and result().failed %>")).toBe("success");
  for (const when of ["succeeded()", "<% not failed() %>", "<% failed() and ctx(a) or ctx(b) %>"]) {
    expect(outcomeOf(when), when).toBe("always");
  }
});

it("changes one of several edges between two tasks", () => {
  expect(edited(source => reconnect(source, SUCCESS, "noop"))).toBe(TEXT.replace("do: b", "do: noop"));
  expect(edgesIn(edited(source => disconnect(source, FAILURE)))).toEqual(["a Success b"]);
  expect(edgesIn(edited(source => insertTask(source, FAILURE, "c", "core.noop")))).toEqual([
    "a Success b",
    "a Failure c",
    "c Success b",
  ]);
  expect(edgesIn(edited(source => connect(source, "a", "b", "always")))).toEqual([...BOTH, "a Always b"]);
  expect(() => edited(source => connect(source, "a", "b", "failure"))).toThrow("already has");
});

it("moves a target to a transition of its own, however the targets are written", () => {
  for (const targets of [" b, c", " [b, c]", "\n          - b\n          - c"]) {
    for (const end of ["", "\n"]) {
      const text = `tasks:\n  a:\n    next:\n      - publish: x=1\n        do:${targets}${end}`;
      const changed = edited(source => separate(source, { ...SUCCESS, to: "c" }), text);
      expect(analyze(changed).analysis?.drawing.edges.map(edge => edge.id)).toEqual(["a 0 b", "a 1 c"]);
      expect(changed.match(/publish: x=1/g)).toHaveLength(2);
    }
  }
});

it("spells out Always, because a missing condition depends on the edition", () => {
  expect(defaultWhen({}, "always", "yaql")).toBe("<% completed() %>");
  expect(summarize({}, null).label).toBe("Default");
});
