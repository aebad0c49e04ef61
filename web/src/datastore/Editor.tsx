import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { type FormEvent, type ReactNode, useState } from "react";
import { parseJson } from "../api/json.ts";
import { deleteKey, getKey, type KeyInput, type Scope, type StoredKey, setKey } from "../api/keys.ts";
import { usePermissions } from "../permissions.ts";
import { blockingError } from "../ui/blockingError.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { Conflict, isOvertaken } from "../ui/Conflict.tsx";
import { CopyButton } from "../ui/CopyButton.tsx";
import { quote } from "../ui/commands.ts";
import { JsonTree } from "../ui/JsonTree.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { useKeptText } from "../ui/useKeptText.ts";
import { useSettled } from "../ui/useSettled.ts";
import { expressionFor } from "./expression.ts";
import { keyQuery } from "./queries.ts";
import { Reveal } from "./Reveal.tsx";
import { isTtl, ttlLeft, ttlOf } from "./ttl.ts";

interface Props {
  scope: Scope;
  /** `null` for a new key. */
  name: string | null;
  /** Called with the key that is to be shown next. */
  onClose: (next: string | undefined) => void;
}

/** The form for a key, or for a new one. */
export function Editor({ scope, name, onClose }: Props): ReactNode {
  const isFree = scope === "user" || name === null;
  const allowed = usePermissions(
    isFree ? [] : [{ permission: "key_value_pair_view", uid: `key_value_pair:st2kv.system:${name}` }],
  );
  const canView = isFree || allowed?.[0];
  const stored = useQuery({ ...keyQuery(scope, name ?? ""), enabled: name !== null && canView === true });
  if (canView === false) return <p className="quiet-text">You can't open or change this key.</p>;
  const fault = blockingError(stored);
  if (fault) {
    return (
      <section aria-label={name ?? "New key"}>
        <Failure error={fault} retry={stored.refetch} />
      </section>
    );
  }
  if (name !== null && !stored.data) return <Skeleton />;
  return <Form key={stored.data?.version} scope={scope} stored={stored.data ?? null} onClose={onClose} />;
}

/** Returns the value in JSON if it is an object or a list. */
function parsed(text: string): object | null {
  try {
    const value = parseJson(text);
    return typeof value === "object" ? value : null;
  } catch {
    return null;
  }
}

function Form({
  scope,
  stored,
  onClose,
}: {
  scope: Scope;
  stored: StoredKey | null;
  onClose: Props["onClose"];
}): ReactNode {
  const client = useQueryClient();
  const old = stored?.key;
  const [name, setName] = useState(old?.name ?? "");
  const [isSecret, setSecret] = useState(old?.secret ?? false);
  // What is typed for a secret isn't kept: it would be in the browser's storage.
  const [secret, setSecretText] = useState("");
  const kept = useKeptText(`key ${scope} ${old?.name ?? ""}`, old?.secret ? "" : (old?.value ?? ""));
  const value = isSecret ? secret : kept.text;
  const setValue = (text: string): void => (isSecret ? setSecretText(text) : kept.set(text));
  const [description, setDescription] = useState(old?.description ?? "");
  const [ttl, setTtl] = useState(() => ttlLeft(old?.expire_timestamp));
  const [isDeleting, setDeleting] = useState(false);
  // Everybody may change their own keys.
  const isFree = scope === "user";
  const settledName = useSettled(name);
  const uid = `key_value_pair:st2kv.system:${settledName}`;
  const checks = ["key_value_pair_set", "key_value_pair_delete"].map(permission => ({ permission, uid }));
  const [canSet, canDelete] = usePermissions(isFree || settledName === "" ? [] : checks) ?? [];

  // The name of a new key is checked once it is typed, and again by the server.
  const canSave = old ? canSet : canSet !== false;

  const reload = async (): Promise<void> => {
    await client.invalidateQueries({ queryKey: ["keys", scope] });
    await client.resetQueries({ queryKey: ["key", scope, name] });
  };
  const saving = useMutation({
    mutationFn: (version: string | null | undefined) => {
      const input: KeyInput = { name, value, secret: isSecret };
      if (description) input.description = description;
      return setKey(scope, { ...input, ttl: ttlOf(ttl) }, version);
    },
    onSuccess: async () => {
      kept.forget();
      onClose(name);
      await reload();
    },
  });
  const deleting = useMutation({
    mutationFn: () => deleteKey(scope, name),
    onSuccess: async () => {
      kept.forget();
      onClose(undefined);
      await client.invalidateQueries({ queryKey: ["keys", scope] });
    },
  });
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    saving.mutate(stored ? stored.version : null);
  };
  const tree = isSecret ? null : parsed(value);
  return (
    <section aria-label={old?.name ?? "New key"} className="key-editor">
      <h2>
        {old?.name ?? "New key"}
        {old && (
          <CopyButton
            text={expressionFor(scope, old.name, old.secret)}
            name="Copy expression"
            word="Expression"
          />
        )}
        {name && !isSecret && (
          <CopyButton
            text={`st2 key set ${quote(name)} ${quote(value)} --scope=${scope}`}
            name="Copy as command"
            word="Command"
          />
        )}
      </h2>
      {old?.secret && <Reveal scope={scope} name={old.name} />}
      <form onSubmit={submit}>
        {!old && (
          <label className="field">
            <span>Name</span>
            <input className="input" value={name} required onChange={event => setName(event.target.value)} />
          </label>
        )}
        <label className="field">
          <span>{old?.secret ? "New value" : "Value"}</span>
          <textarea
            className="input"
            rows={4}
            value={value}
            required={isSecret}
            autoComplete="off"
            spellCheck={false}
            onChange={event => setValue(event.target.value)}
          />
        </label>
        {tree && (
          <details className="value-tree">
            <summary>Tree view</summary>
            <JsonTree value={tree} path={`st2kv.${scope}.${name} | from_json_string`} />
          </details>
        )}
        <label className="check">
          <input
            type="checkbox"
            checked={isSecret}
            onChange={event => {
              if (event.target.checked) {
                setSecretText(kept.text);
                kept.forget();
              } else {
                kept.set(secret);
              }
              setSecret(event.target.checked);
            }}
          />{" "}
          Encrypt as a secret
        </label>
        <label className="field">
          <span>Description</span>
          <input
            className="input"
            value={description}
            onChange={event => setDescription(event.target.value)}
          />
        </label>
        <label className="field">
          <span>Expires after</span>
          <input
            className="input"
            ref={input =>
              input?.setCustomValidity(isTtl(ttl) ? "" : "Enter seconds, or a duration such as 1h30m.")
            }
            title="Seconds, or a number with a unit: 15m, 6h, 7d"
            placeholder="Never (or 15m, 6h, 7d)"
            value={ttl}
            onChange={event => setTtl(event.target.value)}
          />
        </label>
        {saving.error && !isOvertaken(saving.error) && <p role="alert">{saving.error.message}</p>}
        {canSet === false && (
          <p className="quiet-text">
            {old
              ? "You have read-only access to this key."
              : "You don't have permission to create a key with this name."}
          </p>
        )}
        <div className="buttons">
          <button
            type="submit"
            className="button primary"
            disabled={!(isFree || canSave) || saving.isPending}
          >
            Save
          </button>
          <button type="button" className="button" onClick={() => onClose(undefined)}>
            Close
          </button>
          {old && (isFree || canDelete) && (
            <button type="button" className="button danger end" onClick={() => setDeleting(true)}>
              Delete
            </button>
          )}
        </div>
      </form>
      {isOvertaken(saving.error) && (
        <Conflict
          read={async signal => {
            const { key, version } = await getKey(scope, name, signal);
            return { text: key.secret ? "" : key.value, version };
          }}
          mine={isSecret ? "" : value}
          onKeepMine={saving.mutate}
          onTakeTheirs={() => {
            kept.forget();
            onClose(name);
            void reload();
          }}
        />
      )}
      {isDeleting && old && (
        <Confirm
          title={`Delete key ${old.name}?`}
          action="Delete"
          isPending={deleting.isPending}
          error={deleting.error}
          onConfirm={deleting.mutate}
          onClose={() => setDeleting(false)}
        />
      )}
    </section>
  );
}
