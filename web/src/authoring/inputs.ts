import type { ScriptParameter } from "../api/generated.ts";
import { nameFrom } from "./draft.ts";

const MAX_INPUTS = 12;
const SYSTEM =
  /^(HOME|HOSTNAME|PATH|PWD|USER|SHELL|E?UID|RANDOM|SECONDS|LINENO|OPT(ARG|IND)|NF|(BASH|ST2|SQUALL)_.*)$/;
const SECRET = /password|secret|token|api_?key/i;

/** Returns the arguments, options and variables that a script appears to read. They are only suggestions. */
export function findInputs(script: string): Partial<ScriptParameter>[] {
  const code = script.replace(/^[ \t]*#.*/gm, "");
  // Single quotes hide awk's `$1` from the shell.
  const shell = code.replace(/("[^"\n]*")|'[^']*'/g, "$1");
  const found = new Map<string, Partial<ScriptParameter>>();
  const add = (passed_as: string, name: string, type: ScriptParameter["type"] = "string"): void => {
    if (!found.has(passed_as)) found.set(passed_as, { name: nameFrom(name), passed_as, type });
  };
  const argument = /(?:\b(\w+) ?= ?"?)?(?:\$\{?|sys\.argv\[)([1-9])\b/g;
  for (const [, name, number] of shell.matchAll(argument)) add(`$${number}`, name ?? `argument ${number}`);
  for (const [, option = "", rest = ""] of code.matchAll(/add_argument\([^)]{0,40}?["'](--[\w-]+)([^)]*)/g)) {
    add(
      option,
      option,
      rest.includes("store_true") ? "boolean" : /type=int\b/.test(rest) ? "integer" : "string",
    );
  }
  const assignments = shell.matchAll(/\b(\w+)=(?!"?\$\{?\1\b)|\b(?:for|read(?: -r)?) (\w+)/g);
  const assigned = new Set([...assignments].map(match => match[1] ?? match[2]));
  const variables = [
    ...[...shell.matchAll(/\$\{?([A-Za-z]\w*)/g)].filter(match => !assigned.has(match[1])),
    ...code.matchAll(/(?:environ\[|environ\.get\(|getenv\()["'](\w+)/g),
  ];
  for (const [, name = ""] of variables) {
    if (!SYSTEM.test(name)) add(`$${name}`, name, SECRET.test(name) ? "secret" : "string");
  }
  return [...found.values()].slice(0, MAX_INPUTS);
}
