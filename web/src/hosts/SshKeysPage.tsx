import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { createSshKey, deleteSshKey, type SshKey } from "../api/hosts.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { TextField } from "../ui/TextField.tsx";
import { Header } from "./Header.tsx";
import { PublicKey } from "./PublicKey.tsx";
import { sshKeysQuery, useHostChange } from "./queries.ts";

export function SshKeysPage(): ReactNode {
  const { data, error, isPending, refetch } = useQuery(sshKeysQuery);
  const [name, setName] = useState("");
  const creating = useHostChange(createSshKey);
  return (
    <div className="page">
      <Header />
      {isPending && <Skeleton />}
      {error && <Failure error={error} retry={refetch} />}
      {data && (
        <form
          className="host-card"
          onSubmit={event => {
            event.preventDefault();
            creating.mutate(name.trim(), { onSuccess: () => setName("") });
          }}
        >
          <p>
            Squall generates each key, and never shows its private half. Add the public half to{" "}
            <code>~/.ssh/authorized_keys</code> on your hosts.
          </p>
          <TextField
            label="Name of a new key"
            required
            value={name}
            error={creating.error?.message}
            onChange={setName}
          />
          <div>
            <button type="submit" className="button primary" disabled={creating.isPending}>
              Generate key
            </button>
          </div>
        </form>
      )}
      {data?.map(key => (
        <KeyCard key={key.name} sshKey={key} />
      ))}
    </div>
  );
}

function KeyCard({ sshKey }: { sshKey: SshKey }): ReactNode {
  const { name, hosts } = sshKey;
  const [isDeleting, setDeleting] = useState(false);
  const deleting = useHostChange(() => deleteSshKey(name));
  return (
    <section className="host-card" aria-label={name}>
      <header className="buttons">
        <h2>{name}</h2>
        <span className="quiet-text">
          Used by {hosts} {hosts === 1 ? "host" : "hosts"}
        </span>
        {hosts === 0 && (
          <button type="button" className="button quiet end" onClick={() => setDeleting(true)}>
            Delete
          </button>
        )}
      </header>
      <PublicKey sshKey={sshKey} />
      {isDeleting && (
        <Confirm
          title={`Delete SSH key ${name}?`}
          action="Delete"
          isPending={deleting.isPending}
          error={deleting.error}
          onConfirm={() => deleting.mutate()}
          onClose={() => setDeleting(false)}
        >
          <p>Backups still contain it, so also remove it from the hosts that accept it.</p>
        </Confirm>
      )}
    </section>
  );
}
