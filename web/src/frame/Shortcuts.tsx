import { useNavigate } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { Dialog } from "../ui/Dialog.tsx";
import { allKeys, lettersPreference, useKeys, useLetters } from "../ui/keys.ts";
import { useEntries } from "./entries.ts";

/** The keys that work on every page, and the list of all. */
export function Shortcuts(): ReactNode {
  const navigate = useNavigate();
  const [isOpen, setOpen] = useState(false);
  useKeys([
    { key: "?", does: "Show keyboard shortcuts", run: () => setOpen(true) },
    ...useEntries().map(({ to, name, key }) => ({
      key: `g ${key}`,
      does: `Go to ${name}`,
      run: () => void navigate({ to }),
    })),
  ]);
  return isOpen && <KeyList onClose={() => setOpen(false)} />;
}

function KeyList({ onClose }: { onClose: () => void }): ReactNode {
  const letters = useLetters();
  return (
    <Dialog title="Keyboard shortcuts" onClose={onClose}>
      <dl className="keys">
        {allKeys().map(({ key, does }) => (
          <div key={key}>
            <dt>
              {key.split(" ").map(part => (
                <kbd key={part}>{part}</kbd>
              ))}
            </dt>
            <dd>{does}</dd>
          </div>
        ))}
      </dl>
      <label>
        <input
          type="checkbox"
          checked={letters === "on"}
          onChange={event => lettersPreference.set(event.target.checked ? "on" : "off")}
        />{" "}
        Enable single-key shortcuts
      </label>
      <footer>
        <button type="button" className="button" onClick={onClose}>
          Close
        </button>
      </footer>
    </Dialog>
  );
}
