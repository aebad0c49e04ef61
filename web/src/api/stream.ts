import type * as api from "./generated.ts";
import { parseJson } from "./json.ts";

/** The data of server-sent events, by name. */
interface Events {
  /** Nodes that are one release older send whole executions, also with `view=row`. */
  "st2.execution__create": api.ExecutionEntry;
  "st2.execution__update": api.ExecutionEntry;
  "st2.collection__change": api.CollectionChangeEvent;
  "st2.execution.output__begin": api.OutputBeginEvent;
  /** Nodes that are one release older ignore `tail`, and send StackStorm's form. */
  "st2.execution.output__create": api.OutputChunk | api.OutputEvent;
}

/** Calls `onEvent` with the data and the id of each event that has this name. */
export function listen<Name extends keyof Events>(
  source: EventSource,
  name: Name,
  onEvent: (data: Events[Name], id: string) => void,
): void {
  source.addEventListener(name, (event: MessageEvent<string>) =>
    onEvent(parseJson(event.data), event.lastEventId),
  );
}
