/** Number of lines at the end of an output that are searched. */
const MAX_LINES = 500;
const MAX_LINE_LENGTH = 500;
const TRACEBACK = "Traceback (most recent call last):";

/** A severity, or the name of an exception. */
const LABEL =
  /\b(FATAL|CRITICAL|ERROR|FAILED|UNREACHABLE|PANIC)\b|(\b([Ff]atal|[Cc]ritical|error|panic)|Error|Exception)(\[\w+\])?: |^E: /;
const WORDING =
  /\b(errors?|fail(s|ed|ure)?|cannot|can't|could not|couldn't|unable to|denied|refused|invalid|unrecognized|not found|no such|no space|does not exist|timed out)\b/i;
/** Warnings, and counts of zero such as `failed=0`. */
const HARMLESS =
  /^\W*(warn(ing)?|info|debug|notice|hint)\b.*|\b(0|no|without) (errors?|fail(ed|ures?))\b|\b(errors?|fail(ed|ures?)|unreachable)(=|: *)0([\s,;]|$)/gi;

/** Returns the line of a program's output that most likely states its error, as the server's `error_line.rs` does. */
export function errorLine(stderr: string, stdout: string): string | undefined {
  const [errors, output] = [lastLines(stderr), lastLines(stdout)];
  const line =
    labeled(errors) ??
    lastMatch(errors, WORDING) ??
    labeled(output) ??
    errors.at(-1) ??
    lastMatch(output, WORDING) ??
    output.at(-1);
  return line?.trim();
}

function lastLines(text: string): string[] {
  return text
    .split(/\r?\n/)
    .filter(line => line.trim())
    .slice(-MAX_LINES);
}

function lastMatch(lines: string[], pattern: RegExp): string | undefined {
  return lines.findLast(line => pattern.test(line.slice(0, MAX_LINE_LENGTH).replace(HARMLESS, "")));
}

/** Returns the exception of the last Python traceback, or else the last line with a label. */
function labeled(lines: string[]): string | undefined {
  const start = lines.lastIndexOf(TRACEBACK);
  const traceback = start < 0 ? [] : lines.slice(start + 1);
  return traceback.find(line => !line.startsWith(" ")) ?? lastMatch(lines, LABEL);
}
