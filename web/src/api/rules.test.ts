import { afterEach, expect, it, vi } from "vitest";
import { enableRule, getRule } from "./rules.ts";

afterEach(() => vi.unstubAllGlobals());

/** Lets the server return this rule, and returns the bodies that it gets. */
function serve(rule: object): unknown[] {
  const sent: unknown[] = [];
  vi.stubGlobal("fetch", async (_: string, { body }: RequestInit) => {
    if (typeof body === "string") sent.push(JSON.parse(body));
    return Response.json(rule);
  });
  return sent;
}

const RULE = {
  id: "1",
  enabled: true,
  trigger: { type: "acme.alarm" },
  criteria: { "trigger.a": { type: "exists" }, "trigger.b": 7 },
  action: { ref: "core.noop", parameters: { a: 1 } },
};

it("gives the editor a criterion for every stored entry", async () => {
  serve(RULE);
  expect((await getRule("acme.page")).rule.criteria).toEqual({
    "trigger.a": { type: "exists" },
    "trigger.b": { type: "", pattern: 7 },
  });
});

it("switches a rule without changing anything else", async () => {
  const sent = serve(RULE);
  await enableRule("acme.page", false);
  expect(sent).toEqual([{ ...RULE, enabled: false }]);
});

it("doesn't store a rule whose parameters are masked as a whole", async () => {
  const sent = serve({ ...RULE, action: { ref: "core.noop", parameters: "********" } });
  await expect(enableRule("acme.page", false)).rejects.toThrow("The action's parameters are masked");
  expect(sent).toEqual([]);
});
