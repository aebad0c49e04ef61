import { expect, it } from "vitest";
import { findInputs } from "./inputs.ts";

const found = (...lines: string[]): string[] =>
  findInputs(lines.join("\n")).map(one => `${one.passed_as} ${one.name} ${one.type}`);

it("finds what a shell script reads and doesn't set", () => {
  expect(
    found(
      "# $OLD",
      'SITE="$1"',
      "for f in $HOME/*; do awk '{print $2}' $f $SITE; done",
      `echo "it's $API_TOKEN"`,
    ),
  ).toEqual(["$1 site string", "$API_TOKEN api_token secret"]);
});

it("finds the options and variables of a Python script", () => {
  expect(found("p.add_argument('-n', '--dry-run', action='store_true')", "os.environ['REGION']")).toEqual([
    "--dry-run dry_run boolean",
    "$REGION region string",
  ]);
});
