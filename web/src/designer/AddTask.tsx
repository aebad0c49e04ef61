import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useId, useState } from "react";
import { findActions } from "../actions/find.ts";
import { actionsQuery } from "../actions/queries.ts";
import { Dialog } from "../ui/Dialog.tsx";
import type { Edit, Spot } from "./TaskPanel.tsx";
import { addTask, freeName, insertTask } from "./text/operations.ts";

/** Actions that are offered at once. */
const MAX_FOUND = 20;

interface Props {
  spot: Spot;
  edit: Edit;
  onAdded: (name: string) => void;
  onClose: () => void;
}

/** Asks for the action of a new task, which is named after it. */
export function AddTask({ spot, edit, onAdded, onClose }: Props): ReactNode {
  const id = useId();
  const actions = useQuery(actionsQuery).data ?? [];
  const [text, setText] = useState("");
  const found = findActions(actions, text).slice(0, MAX_FOUND);
  const action = actions.some(action => action.ref === text.trim()) ? text.trim() : found[0]?.ref;
  const title =
    "from" in spot
      ? `Insert task between ${spot.from} and ${spot.to}`
      : spot.after
        ? `Add task after ${spot.after}`
        : "Add task";
  const add = (): void => {
    if (!action) return;
    let name = "";
    const isAdded = edit(source => {
      name = freeName(source, (action.split(".")[1] ?? action).replace(/\W/g, "_"));
      return "from" in spot
        ? insertTask(source, spot, name, action)
        : addTask(source, name, action, spot.after);
    });
    if (isAdded) onAdded(name);
    onClose();
  };
  return (
    <Dialog title={title} onClose={onClose}>
      <form
        onSubmit={event => {
          event.preventDefault();
          add();
        }}
      >
        <label className="field" htmlFor={id}>
          <span>Action</span>
        </label>
        <input
          id={id}
          className="input"
          list={`${id}-found`}
          autoFocus
          autoComplete="off"
          value={text}
          onChange={event => setText(event.target.value)}
        />
        <datalist id={`${id}-found`}>
          {found.map(action => (
            <option key={action.ref} value={action.ref}>
              {action.description}
            </option>
          ))}
        </datalist>
        <p role="status">{text && (action ? `Press Enter to add ${action}.` : "No matching actions.")}</p>
        <footer>
          <button type="button" className="button" onClick={onClose}>
            Cancel
          </button>
          <button type="submit" className="button primary" disabled={!text || !action}>
            Add
          </button>
        </footer>
      </form>
    </Dialog>
  );
}
