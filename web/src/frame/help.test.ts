import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { SECTIONS } from "../../manual/sections.ts";

it.each([...new Set(Object.values(SECTIONS))])("the manual has %s", section => {
  const [page] = section.split("#");
  const markdown = readFileSync(new URL(`../../../docs/${page}`, import.meta.url), "utf8");
  const headings = markdown.replace(/^```.*?^```/gms, "").match(/(?<=^#+ ).+/gm) ?? [];
  const anchors = headings.map(heading =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, "")
      .replaceAll(" ", "-"),
  );
  expect([page, ...anchors.map(anchor => `${page}#${anchor}`)]).toContain(section);
});
