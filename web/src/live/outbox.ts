import type { Row } from "../api/executions.ts";
import type { Collection, Message } from "./connection.ts";

/** Changes that are kept for a tab. One that has missed more reads its page again. */
export const MAX_KEPT = 2000;

/**
 * Messages for one tab, which asks for the next changes when it has shown the last ones. Meanwhile they are kept, each
 * execution in its latest state: a busy tab gets more at a time, instead of all of them late.
 */
export class Outbox {
  private readonly changed = new Map<string, Row>();
  private readonly collections = new Set<Collection>();
  private isAsked = true;
  private hasMissed = false;
  private watched: string | undefined;

  constructor(private readonly deliver: (message: Message) => void) {}

  add(message: Message): void {
    if (message.kind === "state") {
      this.deliver(message);
      return;
    }
    if (message.kind === "lost") this.drop();
    else if (message.kind === "rows") this.keep(message.rows);
    else for (const name of message.names) this.collections.add(name);
    this.send();
  }

  /** Delivers the next changes, as soon as there are any. */
  next(): void {
    this.isAsked = true;
    this.watched = undefined;
    this.send();
  }

  /** Delivers nothing until `next`, except for the changes of one execution: for tabs that nobody sees. */
  rest(watched: string | undefined): void {
    this.isAsked = false;
    this.watched = watched;
  }

  private keep(rows: Row[]): void {
    for (const row of rows) {
      if (row.id === this.watched) this.deliver({ kind: "rows", rows: [row] });
      if (!this.hasMissed) this.changed.set(row.id, row);
    }
    if (this.changed.size > MAX_KEPT) this.drop();
  }

  /** The tab will read everything again, so it needs no changes from before. */
  private drop(): void {
    this.changed.clear();
    this.hasMissed = true;
  }

  private send(): void {
    if (!this.isAsked || (!this.hasMissed && this.changed.size + this.collections.size === 0)) return;
    const { hasMissed } = this;
    const [rows, names] = [[...this.changed.values()], [...this.collections]];
    this.isAsked = false;
    this.hasMissed = false;
    this.changed.clear();
    this.collections.clear();
    if (hasMissed) this.deliver({ kind: "lost" });
    else if (names.length > 0) this.deliver({ kind: "collections", names });
    if (rows.length > 0) this.deliver({ kind: "rows", rows });
  }
}
