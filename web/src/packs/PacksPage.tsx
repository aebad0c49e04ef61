import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useDeferredValue, useRef } from "react";
import type { PackSetup, PackState, PackSummary } from "../api/packs.ts";
import { PACK_STATES } from "../catalog/packState.ts";
import { indexQuery, packSetupsQuery, packStatesQuery, packsQuery } from "../catalog/packs.ts";
import { useCan } from "../permissions.ts";
import { blockingError } from "../ui/blockingError.ts";
import { Icon } from "../ui/Icon.tsx";
import { ListLimit } from "../ui/ListLimit.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { useRowKeys } from "../ui/useRowKeys.ts";
import { hasWords } from "../ui/words.ts";
import { Available } from "./Available.tsx";
import { NewPackButton } from "./NewPack.tsx";
import { PackIcon } from "./PackIcon.tsx";
import { isNewer } from "./versions.ts";

const route = getRouteApi("/packs");

/** The packs that are installed, and those that can be. */
export function PacksPage(): ReactNode {
  const { q = "", show } = route.useSearch();
  const navigate = route.useNavigate();
  const text = useDeferredValue(q);
  const canSearch = useCan("pack_search");
  const tab = (show: "available" | undefined, word: string, current: boolean): ReactNode => (
    <Link
      to="/packs"
      search={{ ...(q ? { q } : {}), ...(show ? { show } : {}) }}
      activeOptions={{ exact: true }}
      aria-current={current ? "true" : undefined}
    >
      {word}
    </Link>
  );
  return (
    <div className="page">
      <header>
        <h1>Packs</h1>
        <nav className="tabs" aria-label="Pack lists">
          {tab(undefined, "Installed", !show)}
          {canSearch && tab("available", "Available", show === "available")}
        </nav>
        <SearchField
          name="Search packs"
          placeholder="Name or description"
          text={q}
          onChange={q => void navigate({ search: old => ({ ...old, q }), replace: true })}
        />
        <NewPackButton onCreated={ref => void navigate({ to: "/packs/$ref", params: { ref } })} />
      </header>
      {show === "available" ? <Available text={text} /> : <Installed text={text} />}
    </div>
  );
}

function Installed({ text }: { text: string }): ReactNode {
  const table = useRef<HTMLTableElement>(null);
  useRowKeys(table);
  const packs = useQuery(packsQuery);
  const states = useQuery(packStatesQuery);
  const setups = useQuery({ ...packSetupsQuery, refetchOnMount: "always" });
  const statusError = states.error ?? setups.error;
  const index = useQuery({ ...indexQuery, enabled: false });
  const canSearch = useCan("pack_search");
  const fault = blockingError(packs);
  if (fault) return <Failure error={fault} retry={packs.refetch} />;
  if (!packs.data) return <Skeleton />;
  const found = packs.data.filter(pack => hasWords(text, [pack.ref, pack.name, pack.description]));
  if (found.length === 0 && !canSearch) return <Notice title={`No installed packs match "${text}"`} />;
  if (found.length === 0) {
    return (
      <>
        <p role="status">No installed packs match "{text}".</p>
        <Available text={text} />
      </>
    );
  }
  return (
    <>
      {statusError && <p role="alert">Can't load the status of packs: {statusError.message}</p>}
      <ListLimit list={packs.data} name="packs" />
      <table className="rows" aria-label="Installed packs" ref={table}>
        <thead>
          <tr>
            <th>Pack</th>
            <th>Version</th>
            <th>Status</th>
            <th>Description</th>
          </tr>
        </thead>
        <tbody>
          {found.map(pack => (
            <InstalledRow
              key={pack.ref}
              pack={pack}
              status={
                states.isSuccess &&
                setups.isSuccess && (
                  <Status state={states.data?.[pack.ref]} setup={setups.data.get(pack.ref)} />
                )
              }
              latest={index.data?.[pack.ref]?.version}
            />
          ))}
        </tbody>
      </table>
      {canSearch && !index.data && (
        <div className="buttons">
          <button
            type="button"
            className="button"
            disabled={index.isFetching}
            onClick={() => void index.refetch()}
          >
            <Icon name="search" /> Check for updates
          </button>
          {index.error && <span role="alert">{index.error.message.split("\n")[0]}</span>}
        </div>
      )}
    </>
  );
}

interface RowProps {
  pack: PackSummary;
  status: ReactNode;
  /** Version in the index, if it is known. */
  latest: string | undefined;
}

function InstalledRow({ pack, status, latest }: RowProps): ReactNode {
  return (
    <tr>
      <td>
        <Link to="/packs/$ref" params={{ ref: pack.ref }} className="pack-name">
          <PackIcon pack={pack.ref} />
          {pack.ref}
        </Link>
      </td>
      <td data-label="Version">
        {pack.version}
        {latest && isNewer(latest, pack.version) && (
          <Link to="/packs" search={{ q: pack.ref, show: "available" }}>
            {" "}
            {latest} available
          </Link>
        )}
      </td>
      <td data-label="Status">{status} </td>
      <td data-label="Description">{pack.description}</td>
    </tr>
  );
}

function Status({ state, setup }: { state: PackState | undefined; setup: PackSetup | undefined }): ReactNode {
  // Packs that came with the program, or that somebody has put there, are on the node that has them.
  const [group, word] = PACK_STATES[state ?? "ready"];
  if (group === "done" && setup?.missing_config.length) {
    return (
      <Link to="/packs/$ref" params={{ ref: setup.pack }} search={{ show: "config" }}>
        <span className="state" data-group="waiting">
          Needs configuration
        </span>
      </Link>
    );
  }
  return (
    <span className="state" data-group={group}>
      {word}
    </span>
  );
}
