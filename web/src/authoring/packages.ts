/** The packages in a Python script's inline metadata (PEP 723). */
import { toJson } from "../api/json.ts";

const BLOCK = /^# \/\/\/ script\n((?:#(?: .*)?\n)*?)# \/\/\/$\n?/m;
const LIST = /^# dependencies *= *\[((?:"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|\n#|#.*$|[ \t,])*)\].*\n/m;
const ITEM = /"((?:[^"\\\n]|\\.)*)"|'([^'\n]*)'|\n#|#.*/g;

export function packagesIn(script: string): string[] {
  const list = LIST.exec(BLOCK.exec(script)?.[1] ?? "")?.[1] ?? "";
  return [...list.matchAll(ITEM)].flatMap(
    ([, basic, literal]) => basic?.replace(/\\(.)/g, "$1") ?? literal ?? [],
  );
}

/** Splits at line ends, and at commas that are neither inside a version range nor between extras. */
export const parsePackages = (text: string): string[] =>
  text
    .split(/\n|,(?!\s*[<>=!~]|[^[\n]*\])/)
    .map(name => name.trim())
    .filter(Boolean);

/** Returns the script with these packages. The rest of its metadata stays. */
export function withPackages(script: string, packages: string[]): string {
  const list =
    packages.length > 0 ? `# dependencies = [${packages.map(name => toJson(name)).join(", ")}]\n` : "";
  const lines = list + (BLOCK.exec(script)?.[1] ?? "").replace(LIST, "");
  const block = lines && `# /// script\n${lines}# ///\n`;
  return BLOCK.test(script)
    ? script.replace(BLOCK, () => block)
    : script.replace(/^(\s*#!.*\n)?/, first => first + block);
}
