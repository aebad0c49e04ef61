import { toJson } from "../../api/json.ts";
import { isFields } from "../../api/values.ts";
import { type ConditionSummary, delimit, type Outcome, portsOf, summarize } from "../text/conditions.ts";
import { type Language, MISTRAL_COMMANDS } from "../text/otherLanguages.ts";
import { COMMANDS, type Edge, edgeId, edgesOf } from "../text/workflow.ts";
import type { TaskDetail } from "./analyze.ts";
import { type Layout, layOut } from "./layout.ts";

/** A setting of a task that its node shows. */
export interface Badge {
  kind: "items" | "retry" | "join" | "delay" | "pool" | "timeout";
  label: string;
  detail: string;
}

export interface GraphNode {
  /** The name, except for commands: each task that leads to one has its own node for it. */
  id: string;
  name: string;
  /** A missing task is one that only transitions name. */
  kind: "task" | "command" | "missing";
  action: string | null;
  badges: Badge[];
  /** Names of its ports; only tasks have any. */
  ports?: Record<Outcome, string>;
  /** The workflow starts with it. */
  isStart: boolean;
  cleanup?: TaskDetail["cleanup"];
  list?: TaskDetail["list"];
  /** Names of what it leads to. */
  next: string[];
}

export interface GraphEdge extends Edge, ConditionSummary {
  id: string;
  /** ID of the node at its end. */
  target: string;
  when: string | null;
}

/** The graph of a workflow, as it is drawn. */
export interface Drawing extends Layout {
  /** The same for equal drawings. */
  key: string;
  /** Names of the tasks in the order of the text. */
  names: string[];
}

/** Draws tasks with what they lead to. Returns the drawing from before if it is the same: most changes are in a task. */
export function draw(tasks: TaskDetail[], language: Language, before?: Drawing): Drawing {
  const commands: string[] = { orquesta: COMMANDS, chain: [], steps: [], mistral: MISTRAL_COMMANDS }[
    language
  ];
  const nodes = new Map(tasks.map(task => [task.name, nodeOf(task, language)]));
  const names = [...nodes.keys()];
  const edges = tasks.flatMap(task =>
    edgesOf([task]).map((edge): GraphEdge => {
      const written = task.transitions[edge.transition]?.when ?? null;
      // The other languages name a status instead of an expression.
      const when = language === "orquesta" ? written : delimit(`${written}()`, "yaql");
      const target = commands.includes(edge.to) && !nodes.has(edge.to) ? `${edge.from} ${edge.to}` : edge.to;
      return { ...edge, ...summarize(task.data, when), id: edgeId(edge), target, when: written };
    }),
  );
  for (const { from, to, target } of edges) {
    nodes.get(from)?.next.push(to);
    const kind = target === to ? "missing" : "command";
    const node = nodes.get(target) ?? { id: target, name: to, kind, action: null, badges: [], next: [] };
    nodes.set(target, { ...node, isStart: false });
  }
  const key = toJson([[...nodes.values()], edges]);
  return before?.key === key ? before : { key, names, ...layOut([...nodes.values()], edges) };
}

function nodeOf(task: TaskDetail, language: Language): GraphNode {
  const { name, action, data } = task;
  const shown = /^(<%|\{\{)/.test(action ?? "") ? String(data.action ?? action) : action;
  const isStart = language === "orquesta" && !task.cleanup;
  return {
    id: name,
    name,
    kind: "task",
    action: shown,
    badges: badgesOf(task),
    ports: portsOf(data),
    isStart,
    cleanup: task.cleanup,
    list: task.list,
    next: [],
  };
}

/** Retries that the command `retry` makes. */
const COMMAND_RETRIES = 3;

function badgesOf({ data, transitions }: TaskDetail): Badge[] {
  const { join, pool } = data;
  const batch = isFields(data.with) && data.with.batch;
  const until = isFields(data.retry) && data.retry.until;
  const items = isFields(data.with) ? data.with.items : data.with;
  const hasCommand = transitions.some(({ targets }) => targets.some(target => target.name === "retry"));
  const retries = hasCommand ? COMMAND_RETRIES : isFields(data.retry) && data.retry.count;
  const badges: Badge[] = [];
  if (join) badges.push({ kind: "join", label: `Join ${join}`, detail: `Waits for ${join} of its branches` });
  if (batch)
    badges.push({ kind: "items", label: "Batches", detail: `Items: ${items}, in batches of ${batch}` });
  else if (items) badges.push({ kind: "items", label: "Items", detail: `Items: ${items}` });
  if (until) badges.push({ kind: "retry", label: "Poll", detail: `Repeats until ${until}` });
  else if (retries) {
    const label = typeof retries === "number" ? `Retry ${retries}×` : "Retry";
    badges.push({ kind: "retry", label, detail: `Retries: ${retries}` });
  }
  for (const [kind, name] of [
    ["delay", "Delay"],
    ["timeout", "Timeout"],
  ] as const) {
    if (!data[kind]) continue;
    const time = typeof data[kind] === "number" ? `${data[kind]} s` : String(data[kind]);
    badges.push({ kind, label: /^\d.{0,7}$/.test(time) ? time : name, detail: `${name}: ${time}` });
  }
  if (typeof pool === "string") {
    badges.push({ kind: "pool", label: /^[\w-]{1,12}$/.test(pool) ? pool : "Pool", detail: `Pool: ${pool}` });
  }
  return badges;
}
