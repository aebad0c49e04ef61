/** Builds the manual with mdBook, and writes it to `dist/manual` as the gateway embeds it. */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { gzipSync } from "node:zlib";
import { renderMermaidSVG } from "beautiful-mermaid";
import { transformWithOxc } from "vite";
import { helpPage } from "../src/frame/help.ts";
import { SECTIONS } from "./sections.ts";
import { collectSources, listFiles, placeOf, REPOSITORY, type Sources } from "./sources.ts";
import { summarize } from "./summary.ts";

const OUTPUT = "dist/manual";
/** Files that the result depends on, besides the pages and this folder. */
const OTHER_INPUTS = ["Cargo.toml", "web/src/icon.svg", "web/src/frame/help.ts"];

const { code: ranking } = await transformWithOxc(readFileSync("manual/ranking.ts", "utf8"), "ranking.ts");

function write(path: string, content: string | Buffer): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}

/** Writes a file that is named after its content, and returns the link to it from `page`. */
function extract(root: string, page: string, content: string, extension: string): string {
  const name = `extracted/${createHash("sha256").update(content).digest("hex").slice(0, 12)}.${extension}`;
  write(join(root, name), content);
  return relative(dirname(page), name);
}

function drawDiagrams(root: string, page: string, markdown: string): string {
  return markdown.replace(/^```mermaid\n(.*?)^```/gms, (_, diagram: string) => {
    // The import is a font on the internet.
    const image = renderMermaidSVG(diagram).replace(/@import url\(.*?\);/g, "");
    const link = extract(root, page, image, "svg");
    return `[![Diagram](${link})](${link})`;
  });
}

function prepareBook(book: string, sources: Sources): void {
  const root = join(book, "src");
  const pages = new Map([...sources.pages].map(([source, markdown]) => [placeOf(source), markdown]));
  for (const [page, markdown] of pages) write(join(root, page), drawDiagrams(root, page, markdown));
  for (const source of sources.attachments) cpSync(join(REPOSITORY, source), join(root, placeOf(source)));
  write(join(root, "SUMMARY.md"), summarize(pages));
  const redirects = Object.entries(SECTIONS).map(
    ([route, section]) => `"/${helpPage(route)}" = "../${section.replace(".md", ".html")}"`,
  );
  const settings = [readFileSync("manual/book.toml", "utf8"), "[output.html.redirect]", ...redirects];
  write(join(book, "book.toml"), settings.join("\n"));
  cpSync("manual/manual.css", join(book, "manual.css"));
  write(join(book, "ranking.js"), `{${ranking.replace("export {};", "")}}`);
  cpSync("src/icon.svg", join(book, "theme/favicon.svg"));
  write(join(book, "theme/fonts/fonts.css"), "/* The manual uses the system's fonts. */\n");
}

function generate(book: string): void {
  const version = /^version = "(.+)"/m.exec(readFileSync(join(REPOSITORY, "Cargo.toml"), "utf8"))?.[1];
  if (!version) throw new Error("Cargo.toml has no version.");
  const env = { ...process.env, MDBOOK_BOOK__TITLE: `Squall ${version} manual`, MDBOOK_LOG: "warn" };
  execFileSync("mdbook", ["build", book], { env, stdio: "inherit", timeout: 300_000 });
}

/** Moves inline scripts, which the content security policy refuses, into files. */
function extractScripts(site: string): void {
  for (const page of listFiles(site).filter(name => name.endsWith(".html"))) {
    const html = readFileSync(join(site, page), "utf8").replace(
      /<script>(.*?)<\/script>/gs,
      (_, script: string) => `<script src="${extract(site, page, script, "js")}"></script>`,
    );
    write(join(site, page), html);
  }
}

const book = mkdtempSync(join(tmpdir(), "squall-manual-"));
try {
  const sources = collectSources();
  const site = join(book, "book");
  prepareBook(book, sources);
  generate(book);
  extractScripts(site);
  for (const name of listFiles(site))
    write(join(OUTPUT, `${name}.gz`), gzipSync(readFileSync(join(site, name))));
  write(
    join(OUTPUT, "sources"),
    [...sources.pages.keys(), ...sources.attachments, ...OTHER_INPUTS, ""].join("\n"),
  );
} finally {
  rmSync(book, { recursive: true });
}
