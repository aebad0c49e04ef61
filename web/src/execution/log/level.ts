export type Level = "info" | "warning" | "error";

/** Characters at the start of a line in which loggers write the level. */
const MAX_PREFIX = 120;
const NAMES = "TRACE|DEBUG|INFO|NOTICE|AUDIT|WARN|WARNING|ERROR|CRITICAL|FATAL";
/** `INFO` anywhere, or in any case `level=info`, `"level":"info"` and `[info]`. */
const PATTERNS = [new RegExp(`\\b(${NAMES})\\b`), new RegExp(`(?:\\blevel"?[=:] ?"?|\\[)(${NAMES})\\b`, "i")];

/** Returns the level that a line on standard error states. One that states none counts as an error. */
export function levelOf(text: string): Level {
  const start = text.slice(0, MAX_PREFIX);
  const [first] = PATTERNS.map(pattern => pattern.exec(start))
    .filter(match => match !== null)
    .sort((a, b) => a.index - b.index);
  const name = first?.[1]?.toUpperCase() ?? "ERROR";
  if (name.startsWith("WARN")) return "warning";
  return ["ERROR", "CRITICAL", "FATAL"].includes(name) ? "error" : "info";
}
