import { useMemo } from "react";
import type { Outcome } from "./text/conditions.ts";
import {
  addTask,
  connect,
  disconnect,
  freeName,
  insertTask,
  reconnect,
  removeTask,
  replaceAction,
} from "./text/operations.ts";
import { COMMANDS, type Edge, edgeId } from "./text/workflow.ts";
import type { Edit } from "./useEditor.ts";

/** Where an action from the list goes. */
export type Spot =
  | { kind: "start" }
  | { kind: "after"; task: string; outcome: Outcome }
  | { kind: "between"; edge: Edge }
  | { kind: "replace"; task: string };

/** What the canvas and the forms do to the workflow and the selection. */
export interface GraphEditing {
  edit: Edit;
  /** Selects a task, one of its edges by ID, or nothing. */
  select: (task?: string, edge?: string) => void;
  /** Opens the list of actions. */
  chooseAction: (spot: Spot) => void;
  place: (action: string, spot: Spot) => void;
  connect: (from: string, to: string, outcome: Outcome) => void;
  reconnect: (edge: Edge, to: string) => void;
  removeTask: (task: string) => void;
  removeEdge: (edge: Edge) => void;
}

function taskNameFor(action: string): string {
  const name = action.slice(action.indexOf(".") + 1);
  // YAML wouldn't read these names as strings.
  const isReserved = COMMANDS.includes(name) || /^(\d.*|y|n|yes|no|on|off|true|false|null)$/i.test(name);
  return (isReserved ? action : name).replace(/\W/g, "_");
}

/** Returns an object that stays the same while the arguments do, so that the canvas isn't drawn again. */
export function useGraphEditing(
  edit: Edit,
  select: GraphEditing["select"],
  chooseAction: GraphEditing["chooseAction"],
): GraphEditing {
  return useMemo(
    (): GraphEditing => ({
      edit,
      select,
      chooseAction,
      place: (action, spot) => {
        let name = "";
        const isPlaced = edit(source => {
          name = spot.kind === "replace" ? spot.task : freeName(source, taskNameFor(action));
          if (spot.kind === "replace") return replaceAction(source, name, action);
          if (spot.kind === "between") return insertTask(source, spot.edge, name, action);
          if (spot.kind === "after") return addTask(source, name, action, spot.task, spot.outcome);
          return addTask(source, name, action);
        });
        if (isPlaced) select(name);
      },
      connect: (from, to, outcome) => edit(source => connect(source, from, to, outcome)),
      reconnect: (edge, to) => {
        if (to !== edge.to && edit(source => reconnect(source, edge, to)))
          select(edge.from, edgeId({ ...edge, to }));
      },
      removeTask: task => edit(source => removeTask(source, task)) && select(),
      removeEdge: edge => edit(source => disconnect(source, edge)) && select(edge.from),
    }),
    [edit, select, chooseAction],
  );
}
