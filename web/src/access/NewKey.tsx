import { useMutation, useQueryClient } from "@tanstack/react-query";
import { type FormEvent, type ReactNode, useState } from "react";
import { createApiKey } from "../api/apiKeys.ts";
import { randomName } from "../platform.ts";
import { useSession } from "../session.ts";
import { CopyButton } from "../ui/CopyButton.tsx";

interface Props {
  /** The user for whom the key is meant, if the page shows the keys of one. */
  owner: string | undefined;
  onClose: () => void;
}

/** Makes an API key, and shows it this once. */
export function NewKey({ owner, onClose }: Props): ReactNode {
  const client = useQueryClient();
  const { user: me } = useSession();
  const [user, setUser] = useState(owner ?? me.name);
  const [usedBy, setUsedBy] = useState("");
  const [webhooks, setWebhooks] = useState("");
  const [key, setKey] = useState(randomName);
  const creating = useMutation({
    mutationFn: () => {
      const urls = webhooks.split(/\s+/).filter(url => url !== "");
      return createApiKey({ user, metadata: { used_by: usedBy }, webhooks: urls }, key);
    },
    onSuccess: () => client.invalidateQueries({ queryKey: ["api keys"] }),
    onError: () => setKey(randomName()),
    // The page forgets the key as soon as it isn't shown any more.
    gcTime: 0,
  });
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    creating.mutate();
  };
  if (creating.data) {
    return (
      <section aria-label="New API key" className="new-key">
        <h2>API key created</h2>
        <p>Copy the key now. You won't be able to see it again.</p>
        <p className="buttons">
          <code>{creating.data}</code>
          <CopyButton text={creating.data} name="Copy API key" word="Copy" />
        </p>
        <div className="buttons">
          <button type="button" className="button" onClick={onClose}>
            Done
          </button>
        </div>
      </section>
    );
  }
  return (
    <section aria-label="New API key" className="new-key">
      <h2>New API key</h2>
      <form onSubmit={submit}>
        <label className="field">
          <span>Used by</span>
          <input
            className="input"
            value={usedBy}
            required
            placeholder="Application or service"
            onChange={event => setUsedBy(event.target.value)}
          />
        </label>
        {me.isAdmin && (
          <label className="field">
            <span>User</span>
            <input className="input" value={user} required onChange={event => setUser(event.target.value)} />
            <small>The key has all of this user's permissions.</small>
          </label>
        )}
        <label className="field">
          <span>Restrict to webhooks</span>
          <input
            className="input"
            value={webhooks}
            placeholder="github ci/deploy"
            onChange={event => setWebhooks(event.target.value)}
          />
          <small>The part of each URL after /webhooks/. A restricted key can only call these webhooks.</small>
        </label>
        {creating.error && <p role="alert">{creating.error.message}</p>}
        <div className="buttons">
          <button type="submit" className="button primary" disabled={creating.isPending}>
            Create
          </button>
          <button type="button" className="button" onClick={onClose}>
            Cancel
          </button>
        </div>
      </form>
    </section>
  );
}
