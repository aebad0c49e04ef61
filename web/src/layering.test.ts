import { expect, it } from "vitest";

/** A folder may import only those before it. */
const ORDER = `
  platform preference api session teams permissions status time ui
  live settings catalog datastore form pools definitions
  sensors audit access rules policies schedules inquiries execution packs actions executions
  cluster hosts workflows events authoring webhooks designer rerun overview
  frame router style main`
  .trim()
  .split(/\s+/);

const sources = import.meta.glob<string>("./**/*.{ts,tsx}", {
  query: "?raw",
  import: "default",
  eager: true,
});
const rankOf = (file: URL): number => ORDER.indexOf(/^\/src\/(\w+)/.exec(file.pathname)?.[1] ?? "");

it("keeps the folders in layers", () => {
  expect(Object.keys(sources)).toContain("./main.tsx");
  for (const [path, text] of Object.entries(sources)) {
    const file = new URL(path, "file:///src/");
    expect(rankOf(file), `the place of ${path} in ORDER`).not.toBe(-1);
    const imports = [...text.matchAll(/(?:from |import\(|import )"(\.[^"]+)"/g)].map(
      ([, target = ""]) => target,
    );
    expect(
      imports.filter(target => rankOf(new URL(target, file)) > rankOf(file)),
      path,
    ).toEqual([]);
  }
});
