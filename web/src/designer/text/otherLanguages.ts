import { isMap, isScalar, isSeq, type Node } from "yaml";
import { nameOf, rangeOf, type Source } from "../../definitions/source.ts";
import { fieldOf, type Target, type Task, targetsOf } from "./workflow.ts";

/** Action chains and Mistral workflows: they are drawn, but changed only in the text. */

export type Language = "orquesta" | "chain" | "mistral" | "steps";

export function languageOf(source: Source): Language {
  if (source.get(["steps"]) && !source.get(["version"])) return "steps";
  if (isSeq(source.get(["chain"]))) return "chain";
  return ["2.0", "2"].includes(String(source.data(source.get(["version"])))) ? "mistral" : "orquesta";
}

function textOf(source: Source, parent: unknown, name: string): string {
  const found = source.resolve(fieldOf(source, parent, name));
  return isScalar(found) ? String(found.value ?? "") : "";
}

const CHAIN_WAYS = { "on-success": "succeeded", "on-failure": "failed" };

/** Returns the nodes of an action chain as tasks. */
export function chainTasksOf(source: Source): Task[] {
  const chain = source.get(["chain"]);
  return (isSeq(chain) ? chain.items : []).flatMap(item => {
    const name = textOf(source, item, "name");
    const transitions = Object.entries(CHAIN_WAYS).flatMap(([field, when]) => {
      const targets = targetsOf(source, source.resolve(fieldOf(source, item, field)));
      return targets.length > 0 ? [{ when, targets, isPlain: true }] : [];
    });
    const [from, to] = rangeOf(item);
    return name ? [{ name, action: textOf(source, item, "ref") || null, from, to, transitions }] : [];
  });
}

export const MISTRAL_COMMANDS = ["noop", "fail", "succeed", "pause"];
const MISTRAL_WAYS = { "on-success": "succeeded", "on-error": "failed", "on-complete": "completed" };

/**
 * Returns the tasks of a Mistral workflow. In a file with several, the workflow's name is in front of each. In reverse
 * workflows, requirements lead to the tasks that need them.
 */
export function mistralTasksOf(source: Source): Task[] {
  const root = source.get(["workflows"]) ?? source.get([]);
  const workflows = source.entries(root).filter(([, entry]) => fieldOf(source, entry.value, "tasks"));
  return workflows.flatMap(([workflow, entry]) => {
    const prefix = workflows.length > 1 ? `${workflow}.` : "";
    const entries = source.entries(fieldOf(source, entry.value, "tasks"));
    const defaults = fieldOf(source, entry.value, "task-defaults");
    /** Returns what a section of a task names. A default doesn't lead from a task to itself. */
    const namesIn = (name: string, task: unknown, field: string): Target[] => {
      const own = fieldOf(source, task, field);
      if (own) return mistralTargetsOf(source, own);
      return mistralTargetsOf(source, fieldOf(source, defaults, field)).filter(
        target => target.name !== name,
      );
    };
    const isReverse = textOf(source, entry.value, "type") === "reverse";
    const requirements = isReverse
      ? entries.map(([name, task]) => ({ task, name, required: namesIn(name, task.value, "requires") }))
      : [];
    return entries.map(([name, task]): Task => {
      const ways = isReverse
        ? requirements
            .filter(({ required }) => required.some(target => target.name === name))
            .map(({ task, name }) => ({ when: "succeeded", targets: targetIn(task.key, name) }))
        : Object.entries(MISTRAL_WAYS).map(([field, when]) => {
            return { when, targets: namesIn(name, task.value, field) };
          });
      const transitions = ways.flatMap(({ when, targets }) => {
        const named = targets.map(target => ({
          ...target,
          name: MISTRAL_COMMANDS.includes(target.name) ? target.name : prefix + target.name,
        }));
        return named.length > 0 ? [{ when, targets: named, isPlain: true }] : [];
      });
      const action = textOf(source, task.value, "action") || textOf(source, task.value, "workflow");
      return {
        name: prefix + name,
        action: action.split(" ", 1)[0] || null,
        from: rangeOf(task.key)[0],
        to: Math.max(rangeOf(task.value)[1], rangeOf(task.key)[1]),
        transitions,
      };
    });
  });
}

/** Returns the targets of a clause: a name, a list, or names with conditions. `next` has them beside what is published. */
function mistralTargetsOf(source: Source, clause: unknown): Target[] {
  const node = source.resolve(clause);
  if (isSeq(node)) return node.items.flatMap(item => mistralTargetsOf(source, item));
  const next = fieldOf(source, node, "next");
  if (next) return mistralTargetsOf(source, next);
  if (isMap(node)) return node.items.flatMap(entry => targetIn(entry.key, nameOf(entry)));
  return isScalar(node) ? targetIn(node, String(node.value ?? "")) : [];
}

/** A command may have a message: `fail msg="no space left"`. */
function targetIn(node: unknown, text: string): Target[] {
  const [from, to] = rangeOf(node as Node);
  const name = text.trim().split(/[ (]/, 1)[0];
  return name ? [{ name, from, to }] : [];
}
