import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type FormEvent, type ReactNode, useState } from "react";
import type { IndexedPack } from "../api/packs.ts";
import { indexQuery, packsQuery } from "../catalog/packs.ts";
import { useCan } from "../permissions.ts";
import { blockingError } from "../ui/blockingError.ts";
import { CopyButton } from "../ui/CopyButton.tsx";
import { quote } from "../ui/commands.ts";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { hasWords } from "../ui/words.ts";
import { PlanButton } from "./PlanButton.tsx";
import { useInstallation } from "./useInstallation.ts";
import { isNewer } from "./versions.ts";

/** Rows that are shown: whoever wants others searches. */
const MAX_ROWS = 200;

/** The packs of the index, and a field for those that it doesn't have. */
export function Available({ text }: { text: string }): ReactNode {
  const canInstall = useCan("pack_install") === true;
  return (
    <>
      {canInstall && <OtherPack />}
      <Index text={text} canInstall={canInstall} />
    </>
  );
}

function OtherPack(): ReactNode {
  const [address, setAddress] = useState("");
  const installing = useInstallation();
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    if (address.trim()) installing.mutate({ packs: [address.trim()] });
  };
  return (
    <form className="install" onSubmit={submit}>
      <label className="field">
        <span>Pack name or repository URL</span>
        <input
          className="input"
          value={address}
          placeholder="csv=1.0.0 or https://github.com/acme/pack.git"
          onChange={event => setAddress(event.target.value)}
        />
      </label>
      <button type="submit" className="button" disabled={installing.isPending}>
        Install
      </button>
      {address.trim() && (
        <CopyButton
          text={`st2 pack install ${quote(address.trim())}`}
          name="Copy as command"
          word="Command"
        />
      )}
      {installing.error && <p role="alert">{installing.error.message}</p>}
    </form>
  );
}

function Index({ text, canInstall }: { text: string; canInstall: boolean }): ReactNode {
  const index = useQuery(indexQuery);
  const installed = new Map(useQuery(packsQuery).data?.map(pack => [pack.ref, pack.version]));
  const fault = blockingError(index);
  if (fault) return <Failure error={fault} retry={index.refetch} />;
  if (!index.data) return <Skeleton />;
  const found = Object.entries(index.data).filter(([ref, pack]) =>
    hasWords(text, [ref, pack.name, pack.description, ...(pack.keywords ?? [])]),
  );
  if (found.length === 0) return <Notice title={`No packs in the index match "${text}"`} />;
  return (
    <>
      <table className="rows" aria-label="Available packs">
        <thead>
          <tr>
            <th>Pack</th>
            <th>Version</th>
            <th>Description</th>
            <th>
              <span className="offscreen">Install</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {found.slice(0, MAX_ROWS).map(([ref, pack]) => (
            <IndexRow
              key={ref}
              name={ref}
              pack={pack}
              installed={installed.get(ref)}
              canInstall={canInstall}
            />
          ))}
        </tbody>
      </table>
      {found.length > MAX_ROWS && (
        <p className="quiet-text">{found.length - MAX_ROWS} more. Search to narrow the list.</p>
      )}
    </>
  );
}

interface RowProps {
  name: string;
  pack: IndexedPack;
  /** The version that is installed. */
  installed: string | undefined;
  canInstall: boolean;
}

function IndexRow({ name, pack, installed, canInstall }: RowProps): ReactNode {
  const installing = useInstallation();
  const isCurrent = installed !== undefined && !isNewer(pack.version ?? "", installed);
  return (
    <tr>
      <td>
        {pack.repo_url ? (
          <a href={pack.repo_url} target="_blank" rel="noreferrer">
            {name}
          </a>
        ) : (
          <b>{name}</b>
        )}
      </td>
      <td data-label="Version">{pack.version}</td>
      <td data-label="Description">{pack.description}</td>
      <td>
        {isCurrent && (
          <Link to="/packs/$ref" params={{ ref: name }}>
            Installed
          </Link>
        )}
        {installed && !isCurrent && canInstall && (
          <PlanButton action="Update" pack={name} installation={{ packs: [name] }} />
        )}
        {!installed && canInstall && (
          <button
            type="button"
            className="button"
            disabled={installing.isPending}
            aria-label={`Install ${name}`}
            onClick={() => installing.mutate({ packs: [name] })}
          >
            Install
          </button>
        )}
        {installing.error && <p role="alert">{installing.error.message}</p>}
      </td>
    </tr>
  );
}
