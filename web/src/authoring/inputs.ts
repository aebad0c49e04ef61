import secretNames from "../../../operations/content/src/secret_names.regex?raw";
import type { ScriptParameter } from "../api/generated.ts";
import { nameFrom } from "./draft.ts";

type Input = Partial<ScriptParameter>;

const MAX_INPUTS = 12;
const SYSTEM =
  /^(HOME|HOSTNAME|PATH|PWD|USER|SHELL|E?UID|RANDOM|SECONDS|LINENO|OPT(ARG|IND)|NF|(BASH|ST2|SQUALL)_.*)$/;
const SECRET = new RegExp(secretNames.trim(), "i");
/** The parameters of the local and the remote runner, and the variables of templates. */
const RESERVED =
  `bastion_host content_version cwd debug dir env hosts kwarg_op parallel passphrase password port
  durable private_key reuse_connection sudo sudo_password timeout username
  action_context config_context events item rule_key st2kv trigger`.split(/\s+/);

/** Returns the arguments, options and variables that a script appears to read. They are only suggestions. */
export function findInputs(script: string): Input[] {
  const code = script.replace(/^[ \t]*#.*/gm, "");
  // Single quotes hide awk's `$1` from the shell.
  const shell = code.replace(/("[^"\n]*")|'[^']*'/g, (_, kept?: string) => kept ?? "''");
  const found = new Map<string, Input>();
  const add = (passed_as: string, label: string, details: Input): void => {
    const plain = nameFrom(label);
    const name = RESERVED.includes(plain) ? `target_${plain}` : plain;
    if (!found.has(passed_as)) found.set(passed_as, { name, passed_as, type: "string", ...details });
  };
  const addVariable = (name: string, details: Input): void => {
    if (SYSTEM.test(name)) return;
    add(`$${name}`, name, SECRET.test(name) ? { type: "secret", required: details.required } : details);
  };
  const argument = /(?:\b(\w+) ?= ?"?)?(?:\$\{?|sys\.argv\[)([1-9])\b(?=(:[-=][^}\n]*)?)/g;
  for (const [, name, number, fallback] of shell.matchAll(argument)) {
    add(`$${number}`, name ?? `argument ${number}`, shellDefault(fallback));
  }
  for (const call of code.split("add_argument(").slice(1).map(argumentsOf)) {
    const option = call.map(literal).find(text => text?.startsWith("--"));
    if (option) add(option, option, optionDetails(call));
  }
  const assignments = shell.matchAll(/\b(\w+)=(?!"?\$\{?\1\b)|\b(?:for|read(?: -r)?) (\w+)/g);
  const assigned = new Set([...assignments].map(match => match[1] ?? match[2]));
  for (const [, name = "", fallback] of shell.matchAll(/\$\{?([A-Za-z]\w*)(?=(:[-=][^}\n]*)?)/g)) {
    if (!assigned.has(name)) addVariable(name, shellDefault(fallback));
  }
  for (const call of code.split(/environ\[|environ\.get\(|getenv\(/).slice(1)) {
    // A parameter without a value is an empty variable, to which Python's default wouldn't apply.
    const [name, fallback] = argumentsOf(call).map(literal);
    if (name) addVariable(name, { default: fallback, required: fallback !== "" });
  }
  return [...found.values()].slice(0, MAX_INPUTS);
}

/** Reads the `:-7` of an expansion. A default that the shell computes is left to the shell. */
function shellDefault(fallback?: string): Input {
  if (fallback === undefined) return {};
  return { required: false, default: /[$`~\\"'{]/.test(fallback) ? undefined : fallback.slice(2) };
}

/** Reads the keywords of a call of `add_argument`. */
function optionDetails(call: string[]): Input {
  const keyword = (name: string): string =>
    call.find(one => one.split("=", 1)[0]?.trim() === name)?.replace(/^[^=]*=\s*/, "") ?? "";
  const description = literal(keyword("help"))
    ?.replace("%(default)s", () => literal(keyword("default")) ?? keyword("default"))
    .replaceAll("%%", "%");
  if (/store_(true|false)/.test(keyword("action"))) return { type: "boolean", description };
  const choices = /^[[(]/.test(keyword("choices"))
    ? argumentsOf(keyword("choices").slice(1)).map(literal)
    : [];
  return {
    type: keyword("type") === "int" ? "integer" : keyword("type") === "float" ? "number" : "string",
    description,
    required: keyword("required") === "True",
    default: literal(keyword("default")),
    choices: choices.every(choice => choice !== undefined) ? choices : [],
  };
}

/** Splits the Python code after an opening bracket at its commas, up to the closing bracket. */
function argumentsOf(code: string): string[] {
  const parts = [""];
  let depth = 0;
  for (const [token] of code.matchAll(/"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|#.*|[\s\S]/g)) {
    if ("([{".includes(token)) depth += 1;
    if (")]}".includes(token)) depth -= 1;
    if (depth < 0) break;
    if (token === "," && depth === 0) parts.push("");
    else if (!token.startsWith("#")) parts.push(`${parts.pop()}${token}`);
  }
  return parts.map(part => part.trim()).filter(Boolean);
}

/** Returns the value of a Python number, or of a string without escapes. */
function literal(code: string): string | undefined {
  const match = /^(?:"([^"\\]*)"|'([^'\\]*)'|(-?\d+(?:\.\d+)?))$/.exec(code);
  return match?.[1] ?? match?.[2] ?? match?.[3];
}
