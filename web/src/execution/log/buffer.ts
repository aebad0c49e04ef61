import type { Chunk, Stream } from "../../api/output.ts";
import { parseAnsi, type Style } from "../../ui/ansi.ts";

export interface Line {
  /** In the output of its execution, from 1; `null` if that is unknown. */
  number: number | null;
  at: number;
  stream: Stream;
  text: string;
  execution?: string;
  task?: string | null;
  /** The one host of its execution. With several, the text begins with the host. */
  host?: string;
  /** Style with which the line begins, if earlier lines have left one. */
  style?: Style;
}

/** A line without an end, and the number of lines that had ended when its last part came. */
interface OpenLine {
  line: Line;
  place: number;
}

/** The lines of an output, in the order of their last parts. */
export class LogBuffer {
  private chunks: Chunk[] = [];
  private ended: Line[] = [];
  /** By their sources, in the order of their places: output of others may come in between. */
  private open = new Map<string, OpenLine>();
  private styles = new Map<string, Style>();
  private seen = new Set<string>();

  /** `isWhole` says that nothing was written before the first chunk. */
  constructor(private isWhole = true) {}

  get lines(): Line[] {
    const parts: Line[][] = [];
    let from = 0;
    for (const { line, place } of this.open.values()) {
      parts.push(this.ended.slice(from, place), [line]);
      from = place;
    }
    return ([] as Line[]).concat(...parts, this.ended.slice(from));
  }

  get length(): number {
    return this.ended.length + this.open.size;
  }

  has(chunk: Chunk): boolean {
    return this.seen.has(chunk.id);
  }

  /** Adds a chunk; one that was added before is ignored. */
  add(chunk: Chunk): void {
    if (this.seen.has(chunk.id)) return;
    this.seen.add(chunk.id);
    this.chunks.push(chunk);
    const source = `${chunk.execution ?? ""} ${chunk.output_type}`;
    const parts = chunk.data.split("\n");
    parts.forEach((part, index) => {
      const isEnded = index < parts.length - 1;
      if (part === "" && !isEnded) return;
      const line = this.open.get(source)?.line ?? this.begin(source, chunk);
      this.open.delete(source);
      line.text += part;
      line.number = chunk.line != null ? chunk.line + index : this.isWhole ? this.ended.length + 1 : null;
      if (isEnded) this.end(source, line);
      else this.open.set(source, { line, place: this.ended.length });
    });
  }

  /** Adds what was written before the first chunk. */
  prepend(earlier: Chunk[], isWhole: boolean): void {
    const chunks = [...earlier, ...this.chunks];
    this.chunks = [];
    this.ended = [];
    this.open.clear();
    this.styles.clear();
    this.seen.clear();
    this.isWhole = isWhole;
    for (const chunk of chunks) this.add(chunk);
  }

  private begin(source: string, chunk: Chunk): Line {
    const line: Line = { number: null, at: Date.parse(chunk.timestamp), stream: chunk.output_type, text: "" };
    if (chunk.execution) line.execution = chunk.execution;
    if (chunk.task) line.task = chunk.task;
    if (chunk.host) line.host = chunk.host;
    const style = this.styles.get(source);
    if (style) line.style = style;
    return line;
  }

  private end(source: string, line: Line): void {
    this.ended.push(line);
    line.text = overwritten(line.text);
    if (!line.style && !line.text.includes("\x1b")) return;
    const { end } = parseAnsi(line.text, line.style);
    if (Object.keys(end).length > 0) this.styles.set(source, end);
    else this.styles.delete(source);
  }
}

/** A carriage return takes a terminal back to the start of the line: progress bars leave only their last state. */
export function overwritten(text: string): string {
  if (!text.includes("\r")) return text;
  return (
    text
      .split("\r")
      .filter(part => part !== "")
      .at(-1) ?? ""
  );
}
