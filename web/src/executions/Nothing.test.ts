import { expect, it } from "vitest";
import { waysOut } from "./Nothing.tsx";

it("drops one condition at a time", () => {
  const ways = waysOut({ action: "core.local", since: "6h", sort: "longest" });
  expect(ways).toEqual([
    { name: "Remove filter “Action: core.local”", search: { since: "6h", sort: "longest" } },
    { name: "Remove filter “Time: 6h”", search: { action: "core.local", sort: "longest" } },
    { name: "Include steps", search: { action: "core.local", since: "6h", sort: "longest", tasks: "yes" } },
  ]);
});
