import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useDeferredValue, useMemo, useRef } from "react";
import type { KeyValue, Scope } from "../api/keys.ts";
import { useSession } from "../session.ts";
import { maySetSystemKeys } from "../teams.ts";
import { useNow } from "../time/clock.ts";
import { duration } from "../time/format.ts";
import { Icon } from "../ui/Icon.tsx";
import { ListLimit } from "../ui/ListLimit.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { useRowKeys } from "../ui/useRowKeys.ts";
import { useRowLimit } from "../ui/useRowLimit.tsx";
import { hasWords } from "../ui/words.ts";
import { Editor } from "./Editor.tsx";
import { FileButtons } from "./FileButtons.tsx";
import { keysQuery } from "./queries.ts";
import { type Branch, countKeys, treeOf } from "./tree.ts";
import "./datastore.css";

const route = getRouteApi("/datastore");

/** The keys of the datastore as a tree, with the selected one beside it. */
export function DatastorePage(): ReactNode {
  const { scope = "system", q = "", key, add } = route.useSearch();
  const navigate = route.useNavigate();
  const keys = useQuery(keysQuery(scope));
  const canAdd = maySetSystemKeys(useSession().user) || scope === "user";
  const tree = useRef<HTMLElement>(null);
  useRowKeys(tree);
  const text = useDeferredValue(q);
  const found = useMemo(
    () =>
      (keys.data ?? []).filter(
        ({ name, value, secret, description }) =>
          // The settings of this UI are no keys that people work with.
          name !== "squall.ui" && hasWords(text, [name, description, secret ? null : value]),
      ),
    [keys.data, text],
  );
  return (
    <div className="page datastore">
      <header>
        <h1>Datastore</h1>
        <nav className="tabs" aria-label="Scope">
          <ScopeLink scope="system" current={scope}>
            System
          </ScopeLink>
          <ScopeLink scope="user" current={scope}>
            User
          </ScopeLink>
        </nav>
        <SearchField
          name="Search keys"
          placeholder="Name or value"
          text={q}
          onChange={q => void navigate({ search: old => ({ ...old, q }), replace: true })}
        />
        {canAdd && (
          <Link className="button primary" to="." search={old => ({ ...old, key: undefined, add: "yes" })}>
            <Icon name="plus" /> New key
          </Link>
        )}
        <FileButtons scope={scope} keys={found} canImport={canAdd} />
      </header>
      {keys.isPending && <Skeleton />}
      <ListLimit list={keys.data} name="keys" />
      {keys.error && (
        <Failure error={keys.error} retry={keys.refetch} asOf={keys.dataUpdatedAt || undefined} />
      )}
      {keys.data && found.length === 0 && <Nothing text={text} canAdd={canAdd} />}
      {found.length > 0 && (
        <section aria-label="Keys" className="keys-tree" ref={tree}>
          <Entries branch={treeOf(found)} scope={scope} current={key} isOpen={text !== ""} />
        </section>
      )}
      {(key || (add && canAdd)) && (
        <Editor
          key={`${scope} ${key}`}
          scope={scope}
          name={key ?? null}
          onClose={key => void navigate({ search: old => ({ ...old, key, add: undefined }) })}
        />
      )}
    </div>
  );
}

function ScopeLink({
  scope,
  current,
  children,
}: {
  scope: Scope;
  current: Scope;
  children: ReactNode;
}): ReactNode {
  return (
    <Link
      to="/datastore"
      search={scope === "user" ? { scope } : {}}
      activeOptions={{ exact: true }}
      aria-current={scope === current ? "true" : undefined}
    >
      {children}
    </Link>
  );
}

function Nothing({ text, canAdd }: { text: string; canAdd: boolean }): ReactNode {
  if (text) {
    return (
      <Notice title={`No keys match "${text}"`}>
        <Link className="button" to="." search={old => ({ ...old, q: undefined })}>
          Clear search
        </Link>
      </Notice>
    );
  }
  return (
    <Notice title="No keys yet">
      <p>Actions, rules and configurations can read the values stored here.</p>
      {canAdd && (
        <>
          <Link className="button primary" to="." search={old => ({ ...old, add: "yes" as const })}>
            Create a key
          </Link>
          <pre>st2 key set NAME VALUE</pre>
        </>
      )}
    </Notice>
  );
}

interface EntriesProps {
  branch: Branch;
  scope: Scope;
  current: string | undefined;
  isOpen: boolean;
}

function Entries({ branch, scope, current, isOpen }: EntriesProps): ReactNode {
  const { prefix, branches, keys } = branch;
  const [limit, more] = useRowLimit(`keys ${scope} ${prefix}`, branches.length + keys.length);
  return (
    <ul>
      {branches.slice(0, limit).map(inner => (
        <li key={inner.prefix}>
          <details open={isOpen || current?.startsWith(inner.prefix)}>
            <summary>
              <Icon name="right" /> {inner.prefix.slice(branch.prefix.length)}
              <small>{countKeys(inner)}</small>
            </summary>
            <Entries branch={inner} scope={scope} current={current} isOpen={isOpen} />
          </details>
        </li>
      ))}
      {keys.slice(0, Math.max(0, limit - branches.length)).map(key => (
        <li key={key.name}>
          <Link
            to="."
            search={old => ({ ...old, key: key.name, add: undefined })}
            aria-current={key.name === current ? "true" : undefined}
          >
            <b>{key.name.slice(branch.prefix.length)}</b>
            <span>{key.secret ? "secret" : key.value}</span>
            <Expiry entry={key} />
          </Link>
        </li>
      ))}
      {more && <li>{more}</li>}
    </ul>
  );
}

/** How long a key is kept, for those that are deleted by themselves. */
function Expiry({ entry }: { entry: KeyValue }): ReactNode {
  const until = entry.expire_timestamp ? Date.parse(entry.expire_timestamp) : null;
  const now = useNow(until !== null);
  if (until === null) return null;
  return (
    <small>
      {until > now ? `expires in ${duration(Math.ceil((until - now) / 1000) * 1000)}` : "expired"}
    </small>
  );
}
