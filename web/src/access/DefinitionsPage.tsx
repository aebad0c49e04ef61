import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { applyDefinitions, checkDefinitions, type DefinitionsCheck, getDefinitions } from "../api/access.ts";
import { saveFile } from "../platform.ts";
import { Conflict, isOvertaken } from "../ui/Conflict.tsx";
import { DiffView } from "../ui/DiffView.tsx";
import { Icon } from "../ui/Icon.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { useKeptText } from "../ui/useKeptText.ts";
import { loadYaml } from "../ui/yaml.ts";
import { textOfDefinitions, withSources } from "./definitions.ts";
import { Header } from "./Header.tsx";
import { RbacOffer } from "./RbacSwitch.tsx";

/** Definitions as a text, with the version that it shows. */
interface Stored {
  text: string;
  version: string | null;
}

async function readStored(signal?: AbortSignal): Promise<Stored | null> {
  const [stored, yaml] = await Promise.all([getDefinitions(signal), loadYaml()]);
  return stored && { text: textOfDefinitions(stored.definitions, yaml.write), version: stored.version };
}

/** All roles, and who has them, as one text that can be changed. */
export function DefinitionsPage(): ReactNode {
  const stored = useQuery({
    queryKey: ["definitions"],
    queryFn: ({ signal }) => readStored(signal),
    // A text that somebody edits must not change by itself.
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: 0,
  });
  const [isApplied, setApplied] = useState(false);
  return (
    <div className="page">
      <Header />
      <RbacOffer />
      {stored.isPending && <Skeleton />}
      {stored.error && <Failure error={stored.error} retry={stored.refetch} />}
      {isApplied && <p role="status">Applied. The changes reach all nodes within seconds.</p>}
      {stored.data && (
        <Editor key={stored.data.version} stored={stored.data} onApplied={() => setApplied(true)} />
      )}
    </div>
  );
}

function Editor({ stored, onApplied }: { stored: Stored; onApplied: () => void }): ReactNode {
  const client = useQueryClient();
  const { text, isChanged, set, forget } = useKeptText("definitions", stored.text);
  const checking = useMutation({
    mutationFn: async () => {
      const definitions = withSources((await loadYaml()).read(text));
      return { text, definitions, check: await checkDefinitions(definitions) };
    },
  });
  // What was checked is applied, and nothing else.
  const checked = checking.data?.text === text ? checking.data : null;
  const reload = async (): Promise<void> => {
    forget();
    const queries = [
      "definitions",
      "roles",
      "teams",
      "role assignments",
      "users",
      "decisions",
      "permissions",
    ];
    await Promise.all(queries.map(name => client.invalidateQueries({ queryKey: [name] })));
  };
  const applying = useMutation({
    mutationFn: (version: string | null) => applyDefinitions(checked?.definitions, version),
    onSuccess: async () => {
      onApplied();
      await reload();
    },
  });
  return (
    <section aria-label="Definitions" className="definitions">
      <p className="quiet-text">
        <code>squall rbac apply</code> overwrites these definitions with the files on a node's host. If you
        use it, update those files too.
      </p>
      <textarea
        className="input"
        aria-label="Definitions as YAML"
        rows={20}
        spellCheck={false}
        value={text}
        onChange={event => set(event.target.value)}
      />
      {checking.error && <p role="alert">{checking.error.message}</p>}
      {checked && <Changes check={checked.check} before={stored.text} after={text} />}
      {applying.error && !isOvertaken(applying.error) && <p role="alert">{applying.error.message}</p>}
      <div className="buttons">
        {checked ? (
          <button
            type="button"
            className="button primary"
            disabled={applying.isPending}
            onClick={() => applying.mutate(stored.version)}
          >
            Apply
          </button>
        ) : (
          <button
            type="button"
            className="button primary"
            disabled={!isChanged || checking.isPending}
            onClick={() => checking.mutate()}
          >
            Review changes
          </button>
        )}
        {isChanged && (
          <button type="button" className="button" onClick={forget}>
            Discard changes
          </button>
        )}
        <button
          type="button"
          className="button quiet"
          onClick={() => saveFile(new Blob([text], { type: "application/yaml" }), "roles.yaml")}
        >
          <Icon name="download" /> Download
        </button>
      </div>
      {isOvertaken(applying.error) && (
        <Conflict
          read={async signal => (await readStored(signal)) ?? { text: "", version: null }}
          mine={text}
          onKeepMine={applying.mutate}
          onTakeTheirs={() => void reload()}
        />
      )}
    </section>
  );
}

/** Kinds of changes, as the server names them, in words. */
const CHANGES: Record<string, string> = {
  roles_changed: "New or changed roles",
  roles_removed: "Removed roles",
  assignments_added: "New assignments",
  assignments_removed: "Removed assignments",
  mappings_changed: "New or changed group mappings",
  mappings_removed: "Removed group mappings",
  teams_changed: "New or changed teams",
  teams_removed: "Removed teams",
  users_changed: "New or changed users",
  managed_by_manifests: "Changes that the next st2 apply will undo",
};

function Changes({
  check,
  before,
  after,
}: {
  check: DefinitionsCheck;
  before: string;
  after: string;
}): ReactNode {
  const changes = Object.entries(check.changes).filter(([, count]) => (count ?? 0) > 0);
  return (
    <section aria-label="Changes">
      <p role="status">
        {changes.length === 0
          ? "No changes."
          : changes.map(([name, count]) => `${CHANGES[name] ?? name}: ${count}.`).join(" ")}
      </p>
      {!check.keeps_admin && (
        <p role="alert">You will no longer be an administrator. With RBAC enabled, you can't undo this.</p>
      )}
      <DiffView before={before} after={after} />
    </section>
  );
}
