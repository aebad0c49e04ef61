import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { applyChanges, type Change, EditRefused } from "../../definitions/changes.ts";
import { Source } from "../../definitions/source.ts";
import { generateWorkflow } from "./generated.ts";
import {
  addTask,
  connect,
  copyTask,
  disconnect,
  insertTask,
  pasteTasks,
  removeTask,
  renameTask,
} from "./operations.ts";
import { edgesOf, tasksOf } from "./workflow.ts";

const FOLDER = new URL("../../../../packs/examples/actions/workflows", import.meta.url).pathname;
const files = readdirSync(FOLDER, { recursive: true, encoding: "utf8" }).filter(name =>
  /^(?!mistral).*\.yaml$/.test(name),
);
const examples = files.map(name => readFileSync(join(FOLDER, name), "utf8"));
const generated = Array.from({ length: 1000 }, (_, seed) => generateWorkflow(seed));
/** Read once, as each test needs them. */
const all = [...examples, ...generated].map(text => new Source(text));
const SHARES = 3;
let turn = 0;

/** Returns all examples and a share of the others. Each test gets the next share, so each workflow is changed often. */
function nextShare(): Source[] {
  turn++;
  return all.filter((_, index) => index < examples.length || index % SHARES === turn % SHARES);
}

type Data = Record<string, unknown>;
interface Definition {
  tasks: Record<string, Data & { next?: Data[] }>;
}

function dataOf(source: Source): Definition {
  expect(source.errors).toEqual([]);
  return structuredClone(source.document.toJS()) as Definition;
}

const commentsIn = (text: string): string[] => text.match(/(?<=^|\s)# .*$/gm) ?? [];
const targetsIn = (transition: Data): string[] =>
  typeof transition.do === "string"
    ? transition.do.split(/[,\s]+/).filter(Boolean)
    : ((transition.do ?? []) as string[]);

/** Makes a change, and returns the data before and after. */
function change(source: Source, make: (source: Source) => Change | Change[]) {
  const { text } = source;
  const before = dataOf(source);
  const changes = [make(source)].flat();
  const changed = applyChanges(text, changes);
  try {
    return { before, after: dataOf(new Source(changed)), changes, changed };
  } catch (error) {
    throw new Error(`${text}\n===>\n${changed}`, { cause: error });
  }
}

/** Makes a change, which the text may refuse where parts are shared. */
function changeIfAllowed(...given: Parameters<typeof change>): ReturnType<typeof change> | null {
  try {
    return change(...given);
  } catch (error) {
    if (!(error instanceof EditRefused)) throw error;
    expect(error.message).toMatch(/is shared by|is used elsewhere|already has a transition/);
    return null;
  }
}

/** Makes a change of every workflow. */
function everywhere(
  make: (source: Source, first: string, last: string) => Change | Change[],
  verify: (made: ReturnType<typeof change>, first: string, last: string, text: string) => void,
): void {
  for (const source of nextShare()) {
    const { text } = source;
    const names = tasksOf(source).map(task => task.name);
    const [first = "", last = ""] = [names[0], names.at(-1)];
    const made = changeIfAllowed(source, source => make(source, first, last));
    if (!made) continue;
    try {
      verify(made, first, last, text);
    } catch (error) {
      throw new Error(`${text}\n===>\n${made.changed}\n${error}`, { cause: error });
    }
  }
}

describe("every workflow", { timeout: 600_000 }, () => {
  it("is read without errors, and its tasks and ways are found", () => {
    for (const source of all) {
      const { text } = source;
      const { tasks } = dataOf(source);
      const found = tasksOf(source);
      expect(found.map(task => task.name)).toEqual(Object.keys(tasks));
      for (const task of found) {
        const targets = (tasks[task.name]?.next ?? []).map(targetsIn);
        expect(task.transitions.map(way => way.targets.map(target => target.name))).toEqual(targets);
        for (const target of task.transitions.flatMap(way => way.targets)) {
          expect(text.slice(target.from, target.to)).toBe(target.name);
        }
      }
    }
  });

  it("gets a task after another one", () => {
    everywhere(
      (source, first) => addTask(source, "added", "core.noop", first),
      ({ before, after, changes, changed }, first, _, text) => {
        expect(after.tasks.added).toEqual({ action: "core.noop" });
        const ways = after.tasks[first]?.next?.flatMap(targetsIn) ?? [];
        expect(ways.filter(name => name === "added")).toHaveLength(1);
        delete after.tasks.added;
        delete after.tasks[first]?.next;
        delete before.tasks[first]?.next;
        if (text.includes("&common")) return;
        expect(after).toEqual(before);
        expect(changes.map(({ from, to }) => text.slice(from, to)).join("")).toMatch(/^[\w, ]*(\s*\[\])?$/);
        expect(commentsIn(changed)).toEqual(commentsIn(text));
      },
    );
  });

  it("gets a way between two tasks", () => {
    everywhere(
      (source, first, last) => connect(source, last, first),
      ({ after, changed }, first, last, text) => {
        expect(after.tasks[last]?.next?.flatMap(targetsIn)).toContain(first);
        expect(commentsIn(changed)).toEqual(commentsIn(text));
      },
    );
  });

  it("gets a task between two others", () => {
    for (const source of nextShare()) {
      const edge = edgesOf(tasksOf(source))[0];
      if (!edge) continue;
      const made = changeIfAllowed(source, source => insertTask(source, edge, "between", "core.noop"));
      if (!made) continue;
      expect(made.after.tasks.between?.next).toEqual([{ when: "<% succeeded() %>", do: edge.to }]);
      expect(made.after.tasks[edge.from]?.next?.flatMap(targetsIn)).toContain("between");
      expect(commentsIn(made.changed)).toEqual(commentsIn(source.text));
    }
  });

  it("has a task renamed wherever it is named, and nothing else", () => {
    everywhere(
      (source, first) => renameTask(source, first, "other_name"),
      ({ before, after, changes }, first, _, text) => {
        const rename = (value: string): string =>
          value.replaceAll(new RegExp(`\\b${first}\\b`, "g"), "other_name");
        expect(Object.keys(after.tasks)).toEqual(Object.keys(before.tasks).map(rename));
        const ways = (definition: Definition): string[] =>
          Object.values(definition.tasks).flatMap(task => (task.next ?? []).flatMap(targetsIn));
        expect(ways(after)).toEqual(ways(before).map(rename));
        expect(
          changes.every(({ from, to }) => text.slice(from, to).replace(/^["']|["']$/g, "") === first),
        ).toBe(true);
        expect(JSON.stringify(after)).not.toContain(`task_status(${first})`);
      },
    );
  });

  it("loses a task with the ways to it", () => {
    everywhere(
      (source, _, last) => removeTask(source, last),
      ({ before, after }, _, last) => {
        expect(Object.keys(after.tasks)).toEqual(Object.keys(before.tasks).filter(name => name !== last));
        for (const [name, task] of Object.entries(after.tasks)) {
          const ways = (before.tasks[name]?.next ?? []).flatMap(targetsIn).filter(target => target !== last);
          expect((task.next ?? []).flatMap(targetsIn)).toEqual(ways);
          expect({ ...task, next: null }).toEqual({ ...before.tasks[name], next: null });
        }
      },
    );
  });

  it("loses a way", () => {
    for (const source of nextShare()) {
      const edge = edgesOf(tasksOf(source)).at(-1);
      if (!edge) continue;
      const made = changeIfAllowed(source, source => disconnect(source, edge));
      if (!made) continue;
      const kept = (made.before.tasks[edge.from]?.next ?? []).flatMap((way, index) =>
        targetsIn(way).filter(name => index !== edge.transition || name !== edge.to),
      );
      expect((made.after.tasks[edge.from]?.next ?? []).flatMap(targetsIn)).toEqual(kept);
    }
  });

  it("gets a copy of a task with its comments", () => {
    everywhere(
      (source, first, last) => pasteTasks(source, copyTask(source, first), last),
      ({ before, after, changed }, first, _, text) => {
        const copy = Object.keys(after.tasks).find(name => !(name in before.tasks)) ?? "";
        expect(after.tasks[copy]?.action).toEqual(before.tasks[first]?.action);
        expect(after.tasks[copy]?.input).toEqual(before.tasks[first]?.input);
        delete after.tasks[copy];
        expect(after).toEqual(before);
        expect(commentsIn(changed).length).toBeGreaterThanOrEqual(commentsIn(text).length);
      },
    );
  });

  it("gets values in tasks, in one line or several", () => {
    const values = [
      "two: colons, #and no comment",
      "several\nlines\n",
      8080,
      ["a", { b: "<% ctx(x) %>" }],
      null,
    ];
    const valueFor = (text: string): unknown => values[text.length % values.length];
    everywhere(
      (source, first) => source.set(["tasks", first, "input", "a"], valueFor(source.text)),
      ({ before, after, changed }, first, _, text) => {
        const task = { ...before.tasks[first] };
        expect(after.tasks[first]).toEqual({ ...task, input: { ...(task.input ?? {}), a: valueFor(text) } });
        expect(commentsIn(changed)).toEqual(commentsIn(text));
      },
    );
    everywhere(
      (source, first) => source.set(["tasks", first, "action"], "core.echo"),
      ({ before, after, changes }, first) => {
        expect(after.tasks[first]?.action).toBe("core.echo");
        if (before.tasks[first]?.action) expect(changes[0]?.insert).toMatch(/^(["']?)core\.echo\1$/);
      },
    );
  });
});
