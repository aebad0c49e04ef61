/**
 * Derives mdBook's navigation from the start page: a heading begins a part, and its links are the chapters. Pages that it
 * doesn't list come last. `pages` has the Markdown for each path in the manual.
 */
export function summarize(pages: ReadonlyMap<string, string>): string {
  const unlisted = new Map(pages);
  const lines = ["[Contents](index.md)"];
  unlisted.delete("index.md");
  const list = (path: string): void => {
    const title = /^# (.+)/m.exec(unlisted.get(path) ?? "")?.[1] ?? path;
    if (unlisted.delete(path)) lines.push(`- [${title}](${path})`);
  };
  for (const part of (pages.get("index.md") ?? "").split(/^## /m).slice(1)) {
    lines.push(`\n# ${part.split("\n")[0]}\n`);
    for (const [, path = ""] of part.matchAll(/\]\(([^)#]+)/g)) list(path);
  }
  lines.push("\n# Appendix\n");
  for (const path of unlisted.keys()) list(path);
  return `${lines.join("\n")}\n`;
}
