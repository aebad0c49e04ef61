import { expect, it } from "vitest";
import { describePermissions, describeResource, uidFor } from "./describe.ts";

it("says in words what a grant allows", () => {
  const types = (...permission_types: string[]): string => describePermissions({ permission_types });
  expect(types("action_execute", "action_view", "rule_view", "rule_all")).toBe(
    "run actions; view actions and rules; manage rules",
  );
  expect(types("action_alias_list", "rule_enforcement_list", "execution_list")).toBe(
    "list chat commands, rule enforcements and executions",
  );
  expect(types("fly")).toBe("fly");
});

it("names resources as people do", () => {
  const resource = (resource_uid: string | null): string | null =>
    describeResource({ resource_uid, permission_types: [] });
  expect(resource("pack:acme")).toBe("pack acme");
  expect(resource("action:core:local")).toBe("action core.local");
  expect(resource("key_value_pair:st2kv.system:limit")).toBe("key limit");
  expect(resource(null)).toBeNull();
  expect(uidFor("action", "acme.deploy.now")).toBe("action:acme:deploy.now");
  expect(uidFor("webhook", "ci.deploy")).toBe("webhook:ci.deploy");
});
