/** Collects the files of the manual, and adapts their links to the places that they get in it. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";

export const REPOSITORY = resolve("..");

/** Pages outside of `docs/` that are meant for users. */
const OTHER_PAGES = ["README.md", "CHANGELOG.md", "SECURITY.md", "web/manual/licenses.md"];

/** Matches code as well, so that nothing in it is mistaken for a link. */
const CODE_OR_LINK = /(`+)[\s\S]*?\1|\[((?:`[^`]*`|[^[\]`])*)\]\(([^)\s#]*)(#[^)\s]*)?\)/g;

/** Returns the path in the manual of a file of the repository. */
export function placeOf(source: string): string {
  if (source === "docs/README.md") return "index.md";
  if (OTHER_PAGES.includes(source)) return `project/${basename(source).toLowerCase()}`;
  return source.startsWith("docs/") ? relative("docs", source) : `source/${source}`;
}

export function listFiles(folder: string): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: "utf8" });
  return names.filter(name => statSync(join(folder, name)).isFile()).sort();
}

export interface Sources {
  /** The Markdown of each page, by its path in the repository. */
  pages: Map<string, string>;
  /** Images and examples that the pages link to. */
  attachments: Set<string>;
}

export function collectSources(): Sources {
  const docs = listFiles(join(REPOSITORY, "docs")).filter(name => name.endsWith(".md"));
  const paths = [...docs.map(name => `docs/${name}`), ...OTHER_PAGES];
  const attachments = new Set<string>();
  const adapt = (page: string): string =>
    readFileSync(join(REPOSITORY, page), "utf8").replace(
      CODE_OR_LINK,
      (whole, _code, text: string, target: string | undefined, anchor: string | undefined) => {
        if (!target || URL.canParse(target)) return whole;
        const source = join(dirname(page), target);
        const found = statSync(join(REPOSITORY, source), { throwIfNoEntry: false });
        if (found && !paths.includes(source)) {
          // Folders and pages for developers are only named.
          if (found.isDirectory() || source.endsWith(".md")) {
            return `${text} (${text.includes(source) ? "" : `\`${source}\` `}in the source code)`;
          }
          attachments.add(source);
        }
        return `[${text}](${relative(dirname(placeOf(page)), placeOf(source))}${anchor ?? ""})`;
      },
    );
  return { pages: new Map(paths.map(path => [path, adapt(path)])), attachments };
}
