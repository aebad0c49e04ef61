import { useMutation, useQueryClient } from "@tanstack/react-query";
import { type FormEvent, type ReactNode, useState } from "react";
import { createPack } from "../api/packs.ts";
import { reloadPack } from "../catalog/packs.ts";
import { setPreferredPack } from "../catalog/preferredPack.ts";
import { useCan } from "../permissions.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { TextField } from "../ui/TextField.tsx";

interface Props {
  onCreated: (ref: string) => void;
}

/** Creates an empty pack on all nodes. */
export function NewPackButton({ onCreated }: Props): ReactNode {
  const [isOpen, setOpen] = useState(false);
  if (!useCan("pack_install")) return null;
  return (
    <>
      <button type="button" className="button primary" onClick={() => setOpen(true)}>
        New pack
      </button>
      {isOpen && <NewPackDialog onCreated={onCreated} onClose={() => setOpen(false)} />}
    </>
  );
}

function NewPackDialog({ onCreated, onClose }: Props & { onClose: () => void }): ReactNode {
  const client = useQueryClient();
  const [name, setName] = useState("");
  const [description, setDescription] = useState("");
  const creating = useMutation({
    mutationFn: () => createPack(name.trim(), description.trim() || undefined),
    onSuccess: async ({ ref }) => {
      setPreferredPack(ref);
      await reloadPack(client, ref);
      onClose();
      onCreated(ref);
    },
  });
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    creating.mutate();
  };
  return (
    <Dialog title="New pack" onClose={onClose}>
      <form className="new-pack" onSubmit={submit}>
        <p>A pack groups related actions, workflows and rules.</p>
        <TextField
          label="Name"
          required
          placeholder="Lowercase letters, digits and underscores"
          value={name}
          onChange={text => setName(text.toLowerCase().replace(/[ -]/g, "_"))}
        />
        <TextField label="Description (optional)" value={description} onChange={setDescription} />
        {creating.error && <p role="alert">{creating.error.message}</p>}
        <footer>
          <button type="button" className="button" onClick={onClose}>
            Cancel
          </button>
          <button type="submit" className="button primary" disabled={creating.isPending}>
            Create
          </button>
        </footer>
      </form>
    </Dialog>
  );
}
