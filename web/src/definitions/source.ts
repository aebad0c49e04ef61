import {
  type Alias,
  type Document,
  isAlias,
  isCollection,
  isMap,
  isPair,
  isScalar,
  isSeq,
  type Node,
  type Pair,
  parseDocument,
  Scalar,
  stringify,
  visit,
  type YAMLMap,
  type YAMLSeq,
} from "yaml";
import { toJS } from "yaml/util";
import { READING, WRITING } from "../ui/yamlOptions.ts";
import { type Change, columnOf, EditRefused, indent, lineStart, nextLine } from "./changes.ts";

/** Names and numbers that lead from the root to a value. */
export type Path = (string | number)[];

export type Entry = Pair<unknown, unknown>;

const INLINE = { ...WRITING, collectionStyle: "flow", flowCollectionPadding: false } as const;
/** The library's defaults for reading data. The limit refuses aliases that multiply each other. */
const AS_DATA = { keep: true, mapAsMap: false, mapKeyWarned: false, maxAliasCount: 100 };

/** The library compares all pairs of keys in a mapping, so the cheapest test comes first. */
function isSameKey(a: Node, b: Node): boolean {
  return (a as Scalar).value === (b as Scalar).value && isScalar(a) && isScalar(b);
}

/**
 * A YAML text with its syntax tree. Methods that change the text return the smallest change, which leaves comments,
 * order, quotes and everything else as they are. They throw `EditRefused` where the text's form doesn't allow it.
 */
export class Source {
  readonly document: Document.Parsed;
  /** Writes new parts with the same indentation as the others. */
  private readonly style: { indent: number; indentSeq: boolean };
  /** The anchored node that each alias means. The library would search the whole document for each. */
  private readonly aliases = new Map<Alias, Node>();
  /** Aliases and anchored nodes, in the order of the text. */
  private readonly linked: Node[] = [];

  constructor(readonly text: string) {
    this.document = parseDocument(text, { ...READING, logLevel: "silent", uniqueKeys: isSameKey });
    const step = /^[^\s#-].*:[ \t]*(?:#.*)?\n(?:\s*(?:#.*)?\n)*?( +)[^\s#-]/m.exec(text)?.[1]?.length;
    this.style = { indent: Math.min(step ?? 2, 8), indentSeq: !/^( *)[^\s#-].*:[ \t]*\n\1- /m.test(text) };
    if (text.includes("&")) this.findAliases();
  }

  private findAliases(): void {
    const anchors = new Map<string, Node>();
    visit(this.document, {
      Node: (_, node) => {
        const meant = isAlias(node) && anchors.get(node.source);
        if (meant) this.aliases.set(node, meant);
        else if (node.anchor) anchors.set(node.anchor, node);
        else return;
        this.linked.push(node);
      },
    });
  }

  /** Returns what isn't YAML, with its places. */
  get errors(): { message: string; from: number; to: number }[] {
    return this.document.errors.map(({ message, pos: [from, to] }) => {
      // What follows is an excerpt of the text.
      return { message: message.replace(/ at line \d+, column \d+:[\s\S]*$/, ""), from, to };
    });
  }

  /** Returns the value at a path, through anchors and merged mappings. */
  get(path: Path): Node | null {
    let node = this.document.contents as Node | null;
    for (const name of path) {
      const parent = this.resolve(node);
      if (isSeq(parent)) node = (parent.items[Number(name)] ?? null) as Node | null;
      else node = (this.entries(parent).find(([key]) => key === name)?.[1].value ?? null) as Node | null;
    }
    return this.resolve(node);
  }

  /** Returns `true` for a place between the brackets of `[…]` or `{…}`. */
  isInline(at: number): boolean {
    return isInFlow(this.document.contents, at);
  }

  /** Returns what an alias stands for, and any other node as it is. */
  resolve(node: unknown): Node | null {
    return ((isAlias(node) ? this.aliases.get(node) : node) ?? null) as Node | null;
  }

  /** Returns the entries of a mapping by name, with those that it takes from others. */
  entries(node: unknown): [name: string, entry: Entry][] {
    const map = this.resolve(node);
    if (!isMap(map)) return [];
    const own = map.items
      .map((entry): [string, Entry] => [nameOf(entry), entry])
      .filter(([name]) => name !== "<<");
    if (own.length === map.items.length) return own;
    const names = new Set(own.map(([name]) => name));
    const others = map.items.filter(entry => nameOf(entry) === "<<").map(entry => this.resolve(entry.value));
    const merged = others
      .flatMap(from => (isSeq(from) ? from.items : [from]))
      .flatMap(from => this.entries(from))
      .filter(([name]) => !names.has(name));
    return [...own, ...merged];
  }

  /** Returns the data in a node; a text that isn't one for YAML, such as a date, stays as it is written. */
  data(node: unknown): unknown {
    const context = { ...AS_DATA, doc: this.document, anchors: new Map(), aliasResolveCache: this.linked };
    return toJS(this.resolve(node), "", context);
  }

  /** Sets a value, and adds the mappings around it if they are missing. A new entry follows `after`, or is the last. */
  set(path: Path, value: unknown, after?: string): Change {
    const above = path.slice(0, -1);
    const name = path.at(-1) ?? "";
    const parent = this.own(above);
    if (isSeq(parent)) return this.replace(parent.items[Number(name)] as Node, value);
    if (isEmpty(parent))
      return above.length > 0 ? this.set(above, { [name]: value }) : this.addAtEnd({ [name]: value });
    if (!isMap(parent))
      throw new EditRefused(`“${above.at(-1)}” uses shorthand syntax. Edit the YAML instead.`);
    const entry = parent.items.find(entry => nameOf(entry) === name);
    if (entry) return this.replaceValue(parent, entry, value);
    return this.insert(parent, this.render({ [name]: value }), after);
  }

  /** Adds an item to a list, which is made if it is missing. */
  push(path: Path, value: unknown): Change {
    const list = this.own(path);
    if (isEmpty(list)) return this.set(path, [value]);
    if (!isSeq(list)) throw new EditRefused(`“${path.at(-1)}” is not a list. Edit the YAML instead.`);
    const last = list.items.at(-1);
    if (list.flow) return insertAt(this.endOf(last), `, ${renderInline(value)}`);
    return this.insertLines(
      this.render([value]),
      columnOf(this.text, rangeOf(list)[0]),
      this.afterContent(last),
    );
  }

  /** Adds entries that are written already, in lines without indentation. */
  addLines(path: Path, lines: string, after?: string): Change {
    const map = this.own(path);
    if (isMap(map) && map.items.length > 0) return this.insert(map, lines, after);
    return this.set(path, new Source(lines).data(new Source(lines).document.contents));
  }

  /** Returns an entry as lines without indentation, with the comments in it. */
  lines(path: Path): string {
    const entry = this.entryAt(path);
    const from = rangeOf(entry.key)[0];
    const column = columnOf(this.text, from);
    const lines = this.text.slice(from, this.afterContent(entry));
    return `${lines.replace(new RegExp(`^ {0,${column}}`, "gm"), "").trimEnd()}\n`;
  }

  /** Changes the name of an entry. */
  rename(path: Path, name: string): Change {
    return this.replace(this.entryAt(path).key as Node, name);
  }

  /** Removes an entry or an item, and each collection above it that would be empty, except those in `kept`. */
  remove(path: Path, kept = 0): Change {
    const above = path.slice(0, -1);
    const parent = this.own(above);
    if (!isCollection(parent))
      throw new EditRefused(`“${path.at(-1)}” is defined elsewhere. Edit the YAML instead.`);
    if (parent.items.length === 1) {
      return above.length > kept ? this.remove(above, kept) : this.set(above, isMap(parent) ? {} : []);
    }
    const index = isMap(parent) ? parent.items.indexOf(this.entryAt(path)) : Number(path.at(-1));
    this.requireUnused(parent.items[index]);
    const [before, item, after] = [parent.items[index - 1], parent.items[index], parent.items[index + 1]];
    if (parent.flow) {
      if (after) return { from: startOf(item), to: startOf(after), insert: "" };
      return { from: this.endOf(before), to: this.endOf(item), insert: "" };
    }
    const from = isPair(item) ? startOf(item) : this.dashOf(parent as YAMLSeq, index);
    const to = this.afterContent(item);
    const start = lineStart(this.text, from);
    if (this.text.slice(start, from).trim() === "") {
      // The last line may lack its line break, and keeps lacking it.
      const isOpenEnd = to === this.text.length && !this.text.endsWith("\n");
      return { from: isOpenEnd ? start - 1 : start, to, insert: "" };
    }
    // The first entry stands behind a dash, which the next line gets.
    return { from, to: to + blanksAt(this.text, to), insert: "" };
  }

  /** Throws if a change at this path would also change other parts, through an anchor. */
  requireUnshared(path: Path): void {
    this.own(path);
  }

  /** Returns the value at a path if it is written there, and nowhere else; `null` if there is none. */
  private own(path: Path): Node | null {
    let node = this.document.contents as Node | null;
    path.forEach((name, index) => {
      const entries = isMap(node) ? node.items : [];
      const found = isSeq(node)
        ? node.items[Number(name)]
        : entries.find(entry => nameOf(entry) === name)?.value;
      node = (found ?? null) as Node | null;
      const isAnchored = [...this.aliases.values()].some(meant => meant === node);
      if (isAlias(node) || isAnchored || (!node && this.get(path.slice(0, index + 1)))) {
        throw new EditRefused(`“${name}” is shared by several parts of the workflow. Edit the YAML instead.`);
      }
    });
    return node;
  }

  /** Refuses to remove or replace something with an anchor that the rest of the text uses. */
  private requireUnused(item: unknown): void {
    const [from, to] = [startOf(item), this.endOf(item)];
    const isInside = (at: number): boolean => at >= from && at < to;
    const used = [...this.aliases].find(
      ([alias, node]) => !isInside(rangeOf(alias)[0]) && isInside(rangeOf(node)[0]),
    )?.[1];
    if (used)
      throw new EditRefused(`The anchor “&${used.anchor}” is used elsewhere. Remove those references first.`);
  }

  private entryAt(path: Path): Entry {
    const parent = this.own(path.slice(0, -1));
    const entry = isMap(parent) && parent.items.find(entry => nameOf(entry) === path.at(-1));
    if (!entry) throw new EditRefused(`“${path.at(-1)}” is defined elsewhere. Edit the YAML instead.`);
    return entry;
  }

  /** Returns the place of an item's dash. */
  private dashOf(list: YAMLSeq, index: number): number {
    const first = rangeOf(list)[0];
    if (index === 0) return first;
    // Comments may stand between two items.
    let line = this.afterContent(list.items[index - 1]);
    while (/^\s*(#.*)?$/.test(this.text.slice(line, nextLine(this.text, line))))
      line = nextLine(this.text, line);
    return line + columnOf(this.text, first);
  }

  /** Returns where a value or an entry ends, without the comment behind it. */
  private endOf(item: unknown): number {
    if (isPair(item)) {
      const keyEnd = rangeOf(item.key)[1];
      const value = item.value as Node | null;
      return value ? Math.max(this.endOf(value), keyEnd) : keyEnd;
    }
    if (isCollection(item) && !item.flow && item.items.length > 0) return this.endOf(item.items.at(-1));
    return rangeOf(item)[1];
  }

  /** Returns the start of the line after a value or an entry. */
  private afterContent(item: unknown): number {
    const end = this.endOf(item);
    // A text of several lines ends with its last line break.
    return this.text[end - 1] === "\n" ? end : nextLine(this.text, end);
  }

  private insert(map: YAMLMap, lines: string, after?: string): Change {
    const before = map.items.find(entry => nameOf(entry) === after) ?? map.items.at(-1);
    if (map.flow) {
      const entries = new Source(lines);
      return insertAt(
        this.endOf(before),
        `, ${renderInline(entries.data(entries.document.contents)).slice(1, -1)}`,
      );
    }
    return this.insertLines(lines, columnOf(this.text, startOf(map.items[0])), this.afterContent(before));
  }

  private insertLines(lines: string, column: number, at: number): Change {
    const text = indent(lines, column);
    // The last line may lack its line break, and keeps lacking it.
    return insertAt(at, at === 0 || this.text[at - 1] === "\n" ? text : `\n${text.trimEnd()}`);
  }

  private addAtEnd(value: Record<string, unknown>): Change {
    return this.insertLines(this.render(value), 0, this.text.length);
  }

  private replaceValue(parent: YAMLMap, entry: Entry, value: unknown): Change {
    const node = entry.value as Node | null;
    this.requireUnused(entry);
    const colon = this.text.indexOf(":", rangeOf(entry.key)[1]);
    const isInline = parent.flow || this.isInline(colon);
    const isBehindColon = !node || this.text.slice(colon + 1, rangeOf(node)[0]).trim() === "";
    const hasStyle =
      isScalar(node) && rangeOf(node)[0] < rangeOf(node)[1] && !isBlock(node) && isOneLine(value);
    if (node && (hasStyle || !isBehindColon)) return this.replace(node, value);
    const from = colon + 1;
    const to = Math.max(from, node ? this.endOf(node) : from);
    if (isInline) return { from, to, insert: ` ${renderInline(value)}` };
    const column = " ".repeat(columnOf(this.text, startOf(entry)));
    const text = this.render({ k: value })
      .slice(2)
      .trimEnd()
      .replace(/\n(?=.)/g, `\n${column}`);
    return { from, to, insert: to > from && this.text[to - 1] === "\n" ? `${text}\n` : text };
  }

  /** Replaces a node by a value in one line; a text keeps its quotes. */
  private replace(node: Node, value: unknown): Change {
    const [from, to] = [rangeOf(node)[0], this.endOf(node)];
    const isPlain = isOneLine(value) && !this.isInline(from);
    const text = isPlain ? renderLike(node, value) : renderInline(value);
    return { from, to, insert: this.text[to - 1] === "\n" ? `${text}\n` : text };
  }

  /** Writes a value in lines. */
  private render(value: unknown): string {
    return stringify(value, { ...WRITING, ...this.style });
  }
}

/** Writes a value in one line, as it can stand in `[…]` too. */
function renderInline(value: unknown): string {
  return stringify([value], INLINE).trim().slice(1, -1).trim();
}

/** Writes a value in one line; a text in the same quotes as another one. */
function renderLike(node: Node, value: unknown): string {
  const scalar = new Scalar(value);
  const hasQuotes =
    isScalar(node) && (node.type === Scalar.QUOTE_DOUBLE || node.type === Scalar.QUOTE_SINGLE);
  if (hasQuotes && typeof value === "string") scalar.type = node.type as Scalar.Type;
  return stringify(scalar, WRITING).trimEnd();
}

/** Returns the name of an entry as it is written: `on` is a truth value for YAML. */
export function nameOf(entry: Entry): string {
  const key = entry.key;
  return isScalar(key) ? String(key.source ?? key.value) : String(key);
}

export function rangeOf(node: unknown): [start: number, end: number] {
  const range = (node as Node | undefined)?.range;
  return range ? [range[0], range[1]] : [0, 0];
}

function startOf(item: unknown): number {
  return rangeOf(isPair(item) ? item.key : item)[0];
}

function insertAt(at: number, insert: string): Change {
  return { from: at, to: at, insert };
}

function blanksAt(text: string, at: number): number {
  return /^ */.exec(text.slice(at, nextLine(text, at)))?.[0].length ?? 0;
}

function isBlock(node: Scalar): boolean {
  return node.type === Scalar.BLOCK_FOLDED || node.type === Scalar.BLOCK_LITERAL;
}

function isEmpty(node: Node | null): boolean {
  return !node || (isCollection(node) ? node.items.length === 0 : isScalar(node) && node.value === null);
}

function isOneLine(value: unknown): boolean {
  return typeof value !== "object" && !String(value).includes("\n");
}

function isInFlow(node: unknown, at: number): boolean {
  const inner = isPair(node) ? node.value : node;
  if (!isCollection(inner)) return false;
  const [start, end] = rangeOf(inner);
  if (at < start || at >= end) return false;
  return inner.flow === true || inner.items.some(item => isInFlow(item, at));
}
