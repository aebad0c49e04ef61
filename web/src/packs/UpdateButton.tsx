import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useCan } from "../permissions.ts";
import { MASK } from "../ui/commands.ts";
import { packNodesQuery } from "./queries.ts";
import { SYSTEM_PACKS } from "./state.ts";
import { useInstallation } from "./useInstallation.ts";

/** Installs a pack again from where it came, which has its latest state. */
export function UpdateButton({ pack }: { pack: string }): ReactNode {
  const source = useQuery(packNodesQuery(pack)).data?.source;
  const canInstall = useCan("pack_install");
  const installing = useInstallation();
  // Credentials in an address have to be typed again.
  if (!canInstall || !source || source.includes(MASK) || SYSTEM_PACKS.has(pack)) return null;
  return (
    <>
      <button
        type="button"
        className="button"
        disabled={installing.isPending}
        title={`Installs the latest version from ${source}. Edited files are replaced, but remain available under Revisions.`}
        onClick={() => installing.mutate(source)}
      >
        Update
      </button>
      {installing.error && <p role="alert">{installing.error.message}</p>}
    </>
  );
}
