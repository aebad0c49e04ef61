import { expect, it } from "vitest";
import { containsDiff, splitDiff } from "./unifiedDiff.ts";

it("colors the lines of hunks, even those that look like headers, and no others", () => {
  const runs = [
    { kind: "text", lines: ["- a list item"] },
    { kind: "header", lines: ["--- before", "+++ after", "@@ -1,2 +1,3 @@"] },
    { kind: "context", lines: [" same"] },
    { kind: "removed", lines: ["--- an SQL comment"] },
    { kind: "context", lines: ["\\ No newline at end of file"] },
    { kind: "added", lines: ["+++ b", "+c\r@@ -0,0 +0,0 @@"] },
    { kind: "text", lines: ["+1 from Ana"] },
  ];
  const text = runs.flatMap(run => run.lines).join("\n");
  expect(splitDiff(text)).toEqual(runs);
  expect([text, "- a\n+ b"].map(containsDiff)).toEqual([true, false]);
});
