import { type ReactNode, useState } from "react";
import { preferredPack } from "../catalog/preferredPack.ts";
import { usePacksFor } from "../catalog/usePacksFor.ts";
import { Dialog } from "../ui/Dialog.tsx";

interface Props {
  title: string;
  submit: string;
  name: string;
  /** The preselected pack, if it isn't the preferred one. */
  pack?: string;
  /** Further fields. */
  children?: ReactNode;
  isPending: boolean;
  error: Error | null;
  onSubmit: (place: { pack: string; name: string }) => void;
  onClose: () => void;
}

/** Asks for the pack and the name of a new workflow. */
export function NameDialog(props: Props): ReactNode {
  const { title, submit, isPending, error, onSubmit, onClose } = props;
  const packs = usePacksFor("action");
  const [pack, setPack] = useState(props.pack ?? preferredPack);
  const [name, setName] = useState(props.name);
  return (
    <Dialog title={title} onClose={onClose}>
      <form
        className="parameters"
        onSubmit={event => {
          event.preventDefault();
          onSubmit({ pack: pack.trim(), name: name.trim() });
        }}
      >
        <label className="field">
          <span>Pack</span>
          <input
            className="input"
            list="packs"
            required
            value={pack}
            onChange={event => setPack(event.target.value)}
          />
        </label>
        <datalist id="packs">
          {packs.map(pack => (
            <option key={pack} value={pack} />
          ))}
        </datalist>
        <label className="field">
          <span>Name</span>
          <input
            className="input"
            required
            pattern="[\w\-]+"
            title="Letters, digits, underscores and hyphens"
            value={name}
            onFocus={event => event.target.select()}
            onChange={event => setName(event.target.value)}
          />
        </label>
        {props.children}
        {error && <p role="alert">{error.message}</p>}
        <footer>
          <button type="button" className="button" onClick={onClose}>
            Cancel
          </button>
          <button type="submit" className="button primary" disabled={isPending}>
            {submit}
          </button>
        </footer>
      </form>
    </Dialog>
  );
}
