import { expect, it } from "vitest";
import local from "../../../runners/src/local_shell/local_shell_script.json" with { type: "json" };
import remote from "../../../runners/src/remote/remote_shell_script.json" with { type: "json" };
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

it("takes a shell script's defaults, unless the shell computes them", () => {
  expect(findInputs(`echo "\${1:-shop}" "\${DAYS:-7}" "\${OUT:-$HOME/out}"`)).toMatchObject([
    { default: "shop" },
    { name: "days", default: "7" },
    { name: "out", default: undefined, required: false },
  ]);
});

it("takes a Python script's defaults, help texts and choices", () => {
  const script = `p.add_argument("--port", help="Port (TCP), or default=1", type=int, default=5432)
    p.add_argument('--mode', choices=['a', 'b'],  # it's needed
                   required=True)
    p.add_argument("--wait", default=5 * 60)
    os.getenv("REGION", "eu")`;
  expect(findInputs(script)).toMatchObject([
    { passed_as: "--port", type: "integer", default: "5432", description: "Port (TCP), or default=1" },
    { choices: ["a", "b"], required: true },
    { default: undefined, required: false },
    { name: "region", default: "eu" },
  ]);
});

it("suggests no name that a runner has taken", () => {
  for (const name of Object.keys({ ...local.runner_parameters, ...remote.runner_parameters })) {
    expect(findInputs(`p.add_argument("--${name}")`)[0]?.name).toBe(`target_${name}`);
  }
});

it("suggests abbreviated passwords as secrets", () => {
  expect(found("echo $DB_PASS $BYPASS")).toEqual(["$DB_PASS db_pass secret", "$BYPASS bypass string"]);
});
