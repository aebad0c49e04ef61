import { type Row, rowOf } from "../api/executions.ts";
import type * as api from "../api/generated.ts";
import { address } from "../api/routes.ts";
import { listen } from "../api/stream.ts";
import { mayFollow } from "./mayFollow.ts";

export type Collection = api.ChangedCollection;

/** Lists of the API whose changes the stream tells of. */
export const COLLECTIONS: readonly Collection[] = [
  "actions",
  "keys",
  "packs",
  "policies",
  "rules",
  "sensortypes",
  "sensor_states",
  "triggerinstances",
  "triggertypes",
];

/** What the pages learn from the event stream. */
export type Message =
  /** Executions that were created or changed, each in its latest state. */
  | { kind: "rows"; rows: Row[] }
  /** Something has changed in these lists. */
  | { kind: "collections"; names: readonly Collection[] }
  /** Some events were missed: what is on the screen has to be read again. */
  | { kind: "lost" }
  | { kind: "state"; isLive: boolean };

const EVENTS = ["st2.execution__create", "st2.execution__update"] as const;
const COLLECTION_EVENT = "st2.collection__change";
/** The node sends events in batches, with only the latest one of each execution. */
const EVERY = "40ms";
/** Events are passed on together, in milliseconds. */
const BATCH_INTERVAL = 10;
const RECONNECT_DELAY = 3000;
/** How often pages are read again for users who may not follow the stream. */
const READ_INTERVAL = 10_000;

/** Follows the event stream until the returned function is called. */
export function connect(onMessage: (message: Message) => void): () => void {
  const changed = new Map<string, Row>();
  let source: EventSource | undefined;
  let lastId = "";
  let batch: ReturnType<typeof setTimeout> | undefined;
  let reconnect: ReturnType<typeof setTimeout> | undefined;
  let isOver = false;

  const flush = (): void => {
    batch = undefined;
    onMessage({ kind: "rows", rows: [...changed.values()] });
    changed.clear();
  };
  const take = (entry: api.ExecutionEntry, id: string): void => {
    lastId = id || lastId;
    const row = rowOf(entry);
    changed.set(row.id, row);
    batch ??= setTimeout(flush, BATCH_INTERVAL);
  };
  /**
   * Opens the stream after a delay. It doesn't try if the node would refuse, because each refusal adds an entry to the
   * audit log.
   */
  const follow = async (delay: number): Promise<void> => {
    const isAllowed = await mayFollow();
    if (isOver) return;
    if (isAllowed) {
      reconnect = setTimeout(open, delay);
      return;
    }
    onMessage({ kind: "state", isLive: true });
    onMessage({ kind: "lost" });
    reconnect = setTimeout(() => void follow(0), READ_INTERVAL);
  };
  const open = (): void => {
    const events = [...EVENTS, COLLECTION_EVENT];
    source = new EventSource(
      address("GET /stream/v1/stream", {
        query: { events, ids: true, view: "row", every: EVERY, last_event_id: lastId || undefined },
      }),
    );
    for (const name of EVENTS) listen(source, name, take);
    listen(source, COLLECTION_EVENT, ({ collection }) =>
      onMessage({ kind: "collections", names: [collection] }),
    );
    source.addEventListener("st2.stream__lost", () => onMessage({ kind: "lost" }));
    source.onopen = () => {
      onMessage({ kind: "state", isLive: true });
      // Nothing tells what happened before the first event: the pages may have been read just before it.
      // After a break, the node repeats only the events of executions.
      onMessage(lastId ? { kind: "collections", names: COLLECTIONS } : { kind: "lost" });
    };
    source.onerror = () => {
      onMessage({ kind: "state", isLive: false });
      // The browser tries again by itself, unless the answer was an error.
      if (source?.readyState === EventSource.CLOSED) void follow(RECONNECT_DELAY);
    };
  };
  void follow(0);
  return () => {
    isOver = true;
    source?.close();
    clearTimeout(batch);
    clearTimeout(reconnect);
  };
}
