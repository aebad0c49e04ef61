import { type ReactNode, useState } from "react";
import { Dialog } from "./Dialog.tsx";

interface Props {
  /** The question, which names what will be done. */
  title: string;
  /** The word on the button that does it. */
  action: string;
  children?: ReactNode;
  /** What has to be typed before, so that nobody does it by accident. */
  typed?: string;
  /** `false` if nothing is deleted or lost. */
  isDestructive?: boolean;
  isPending: boolean;
  error: Error | null;
  onConfirm: () => void;
  onClose: () => void;
}

/** Asks before something that can't be undone. */
export function Confirm(props: Props): ReactNode {
  const {
    title,
    action,
    children,
    typed,
    isDestructive = true,
    isPending,
    error,
    onConfirm,
    onClose,
  } = props;
  const [text, setText] = useState("");
  return (
    <Dialog title={title} onClose={onClose}>
      {children}
      {typed !== undefined && (
        <label className="field">
          <span>
            Type <code>{typed}</code> to confirm
          </span>
          <input className="input" value={text} onChange={event => setText(event.target.value)} />
        </label>
      )}
      {error && <p role="alert">{error.message}</p>}
      <footer>
        <button type="button" className="button" onClick={onClose}>
          Cancel
        </button>
        <button
          type="button"
          className={isDestructive ? "button danger" : "button primary"}
          disabled={isPending || (typed !== undefined && text !== typed)}
          onClick={onConfirm}
        >
          {action}
        </button>
      </footer>
    </Dialog>
  );
}
