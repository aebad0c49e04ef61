import { expect, it } from "vitest";
import { parseConditions, suggest } from "./suggest.ts";

const VALUES = { action: ["core.ask", "core.local", "packs.load"], user: ["ana", "lo"] };

it("finds values of any field, those that begin with the text first", () => {
  expect(suggest("lo", VALUES)).toEqual([
    { field: "user", value: "lo" },
    { field: "action", value: "core.local" },
    { field: "action", value: "packs.load" },
    { field: "text", value: "lo" },
    { field: "host", value: "lo" },
  ]);
});

it("takes a field's name, and then any value", () => {
  expect(suggest("user: a", VALUES)).toEqual([
    { field: "user", value: "ana" },
    { field: "user", value: "a" },
  ]);
  expect(suggest("acme.*", VALUES)[0]).toEqual({ field: "action", value: "acme.*" });
  expect(suggest("nothing", VALUES)).toEqual([
    { field: "text", value: "nothing" },
    { field: "host", value: "nothing" },
  ]);
  expect(suggest("> 5m", VALUES)).toEqual([{ field: "over", value: "5m" }]);
  expect(suggest("6553f100", VALUES)[0]).toEqual({ field: "id", value: "6553f100" });
});

it("reads several conditions at once, or none", () => {
  expect(parseConditions('status:failed,timeout action:acme.* text:"no route" >5m')).toEqual({
    status: "failed,timeout",
    action: "acme.*",
    text: "no route",
    over: "5m",
  });
  for (const typed of ["no route to host", "action:core.local", "status:broken user:ana", "user: ana"]) {
    expect(parseConditions(typed)).toBeNull();
  }
});
