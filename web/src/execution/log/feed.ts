import type { OutputBeginEvent } from "../../api/generated.ts";
import { type Chunk, getOutputPage, type Output, outputStreamAddress } from "../../api/output.ts";
import { listen } from "../../api/stream.ts";
import { mayFollow } from "../../live/mayFollow.ts";
import { type Line, LogBuffer } from "./buffer.ts";

export interface Log {
  lines: Line[];
  /** No more lines will come. */
  isComplete: boolean;
  isBroken: boolean;
  /** Where the lines before the first one end; `null` if there are none. */
  before: string | null;
  /** Number of lines that were added before those that the log began with. */
  earlier: number;
  /** Lines after the last one are left out, as somebody went far back. */
  hasLater: boolean;
  /** Why earlier lines can't be read. */
  error: Error | null;
}

export const EMPTY: Log = {
  lines: [],
  isComplete: false,
  isBroken: false,
  before: null,
  earlier: 0,
  hasLater: false,
  error: null,
};

/** A line of an execution's output. */
export interface Place {
  execution: string;
  number: number;
}

/** Lines that come within this time are rendered together. */
const RENDER_INTERVAL = 50;
const RECONNECT_DELAY = 3000;
/** Number of lines that are read at a time, and on the way to a line far back. */
const PAGE_LINES = 1000;
const FAR_PAGE_LINES = 50_000;
/** Number of pages that are kept on that way: a browser can't scroll through a million lines smoothly. */
const FAR_PAGES = 2;

/** Follows an output: its last lines first, then live ones, and earlier ones on request. */
export class LogFeed {
  private buffer = new LogBuffer();
  private before: string | null = null;
  private earlier = 0;
  private hasLater = false;
  private isComplete = false;
  private isBroken = false;
  private isStopped = false;
  /** Counts how often the feed was closed, for what was under way then. */
  private closed = 0;
  private error: Error | null = null;
  private source: EventSource | undefined;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private reconnect: ReturnType<typeof setTimeout> | undefined;
  private reading: Promise<void> | undefined;

  constructor(
    private readonly output: Output,
    private readonly publish: (log: Log) => void,
    /** Returns what the result has of an output that was not stored. */
    private readonly readResult: () => Promise<Chunk[]>,
    /** Returns `true` if nothing is written any more. */
    private readonly isOver: () => Promise<boolean>,
  ) {}

  /** Opens the stream, unless all has come. Without `canFollow`, it polls the stored output instead. */
  open(canFollow = true): void {
    if (this.source || this.isComplete || this.isStopped || this.hasLater) return;
    if (!canFollow) {
      void this.recover();
      return;
    }
    const source = new EventSource(outputStreamAddress(this.output));
    this.source = source;
    let begin: OutputBeginEvent | undefined;
    listen(source, "st2.execution.output__begin", data => {
      begin = data;
    });
    listen(source, "st2.execution.output__create", chunk => {
      // After a break, the stream begins with its last lines: if these are all new, others are missing before them.
      if (begin && !this.buffer.has(chunk)) this.restart(begin.before);
      begin = undefined;
      this.buffer.add(chunk);
      this.isBroken = false;
      this.render();
    });
    source.addEventListener("EOF", () => void this.finish());
    source.onerror = () => {
      this.isBroken = true;
      this.render();
      // The browser connects again unless the answer was an error.
      if (source.readyState === EventSource.CLOSED) void this.recover();
    };
  }

  /** Goes on without a stream: users who may not follow it may still read what is stored. */
  private async recover(): Promise<void> {
    const { closed } = this;
    const isAllowed = await mayFollow();
    // Asked before the lines are read: after the end, these are all.
    const isOver = !isAllowed && (await this.isOver());
    const page = isAllowed ? null : await getOutputPage(this.output, { limit: PAGE_LINES }).catch(() => null);
    if (closed !== this.closed) return;
    this.source = undefined;
    if (page) {
      if (!page.chunks.some(chunk => this.buffer.has(chunk))) this.restart(page.before);
      for (const chunk of page.chunks) this.buffer.add(chunk);
      this.isBroken = false;
      if (isOver) return this.finish();
      this.render();
    }
    this.reconnect = setTimeout(() => (isAllowed ? this.open() : void this.recover()), RECONNECT_DELAY);
  }

  /** Closes the stream until it is opened again. */
  close(): void {
    this.closed += 1;
    this.source?.close();
    this.source = undefined;
    clearTimeout(this.reconnect);
  }

  /** Ends the feed for good. */
  stop(): void {
    this.close();
    clearTimeout(this.timer);
    this.isStopped = true;
  }

  /** Reads lines before the first one: a page, or all from this line on. */
  readEarlier(until?: Place): Promise<void> {
    this.reading ??= this.readPages(until)
      .then(
        () => {
          this.error = null;
        },
        (error: Error) => {
          this.error = error;
        },
      )
      .finally(() => {
        this.reading = undefined;
        this.render();
      });
    return this.reading;
  }

  private async readPages(until: Place | undefined): Promise<void> {
    const { buffer } = this;
    const pages: Chunk[][] = [];
    // A line may be behind those that are shown, after somebody went far back.
    let before = until && this.hasLater ? undefined : this.before;
    let hasDropped = false;
    while (before !== null) {
      const page = await getOutputPage(this.output, { before, limit: until ? FAR_PAGE_LINES : PAGE_LINES });
      // The log has begun anew meanwhile.
      if (this.buffer !== buffer) return;
      pages.unshift(page.chunks);
      if (pages.length > FAR_PAGES) {
        pages.pop();
        hasDropped = true;
      }
      before = page.before;
      const has = (chunk: Chunk): boolean =>
        chunk.execution === until?.execution && (chunk.line ?? 0) <= (until?.number ?? 0);
      if (!until || page.chunks.some(has)) break;
    }
    if (hasDropped || (until && this.hasLater)) {
      this.close();
      this.restart(before ?? null);
      this.hasLater = hasDropped || this.hasLater;
      for (const chunk of pages.flat()) this.buffer.add(chunk);
      return;
    }
    const { length } = buffer;
    buffer.prepend(pages.flat(), before === null);
    this.before = before ?? null;
    this.earlier += buffer.length - length;
  }

  private restart(before: string | null): void {
    this.buffer = new LogBuffer(before === null);
    this.before = before;
    this.earlier = 0;
  }

  private async finish(): Promise<void> {
    this.close();
    // Output is stored for some days, and not for all actions; the result has it too.
    if (this.buffer.length === 0) {
      for (const chunk of await this.readResult()) this.buffer.add(chunk);
    }
    this.isComplete = true;
    this.render();
  }

  private render(): void {
    if (this.isStopped) return;
    this.timer ??= setTimeout(() => {
      this.timer = undefined;
      const { isComplete, isBroken, before, earlier, hasLater, error } = this;
      this.publish({ lines: this.buffer.lines, isComplete, isBroken, before, earlier, hasLater, error });
    }, RENDER_INTERVAL);
  }
}
