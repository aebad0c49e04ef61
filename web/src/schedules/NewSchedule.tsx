import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { useActions } from "../catalog/actions.ts";
import { findActions } from "../catalog/find.ts";
import { BUNDLED_PACKS } from "../catalog/packState.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { Icon } from "../ui/Icon.tsx";
import { TextField } from "../ui/TextField.tsx";

const MAX_SHOWN = 10;

/** Asks for an action, and leads to the form for its new schedule. */
export function NewSchedule(): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const [text, setText] = useState("");
  const found = findActions(useActions().data ?? [], text).toSorted(
    (one, other) => Number(BUNDLED_PACKS.has(one.pack)) - Number(BUNDLED_PACKS.has(other.pack)),
  );
  return (
    <>
      <button type="button" className="button primary" onClick={() => setOpen(true)}>
        <Icon name="plus" /> New schedule
      </button>
      {isOpen && (
        <Dialog title="Which action should run?" onClose={() => setOpen(false)}>
          <TextField label="Search actions" value={text} onChange={setText} />
          {found.length === 0 && <p>No matches.</p>}
          <ul>
            {found.slice(0, MAX_SHOWN).map(({ ref, title }) => (
              <li key={ref}>
                <Link
                  className="button quiet"
                  to="/actions/$ref"
                  params={{ ref }}
                  search={{ open: "schedule", schedule: "new" }}
                >
                  {title || ref}
                </Link>
              </li>
            ))}
          </ul>
          <footer>
            <button type="button" className="button" onClick={() => setOpen(false)}>
              Cancel
            </button>
          </footer>
        </Dialog>
      )}
    </>
  );
}
