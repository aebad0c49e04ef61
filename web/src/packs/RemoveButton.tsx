import { useMutation, useQuery } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { getDependents, removePack } from "../api/packs.ts";
import { SYSTEM_PACKS } from "../catalog/packState.ts";
import { preferredPack, setPreferredPack } from "../catalog/preferredPack.ts";
import { useCanForPack } from "../permissions.ts";
import { randomName } from "../platform.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { Failure } from "../ui/Notice.tsx";

/** Removes a pack, after it has named what would fail without it. */
export function RemoveButton({ pack }: { pack: string }): ReactNode {
  const navigate = useNavigate();
  const [isOpen, setOpen] = useState(false);
  const canRemove = useCanForPack("pack_uninstall", pack);
  const [key, setKey] = useState(randomName);
  const removing = useMutation({
    mutationFn: () => removePack(pack, key),
    onSuccess: id => {
      if (preferredPack() === pack) setPreferredPack(null);
      return navigate({ to: "/executions/$id", params: { id } });
    },
    onError: () => setKey(randomName()),
  });
  if (!canRemove || SYSTEM_PACKS.has(pack)) return null;
  return (
    <>
      <button type="button" className="button danger end" onClick={() => setOpen(true)}>
        Remove
      </button>
      {isOpen && (
        <Confirm
          title={`Remove pack ${pack}?`}
          action="Remove"
          isPending={removing.isPending}
          error={removing.error}
          onConfirm={removing.mutate}
          onClose={() => setOpen(false)}
        >
          <Dependents pack={pack} />
        </Confirm>
      )}
    </>
  );
}

const NAMES = { packs: "Packs", rules: "Rules", workflows: "Workflows" } as const;

function Dependents({ pack }: { pack: string }): ReactNode {
  const dependents = useQuery({
    queryKey: ["dependents", pack],
    queryFn: ({ signal }) => getDependents(pack, signal),
    staleTime: 0,
  });
  if (dependents.error) return <Failure error={dependents.error} />;
  if (dependents.isPending) return <p role="status">Checking dependents…</p>;
  const found = (Object.keys(NAMES) as (keyof typeof NAMES)[]).filter(kind => dependents.data?.[kind].length);
  if (!dependents.data) return null;
  if (found.length === 0) return <p>No other packs depend on this pack.</p>;
  return (
    <>
      <p>These depend on this pack and will stop working:</p>
      <ul>
        {found.map(kind => (
          <li key={kind}>
            {NAMES[kind]}: {dependents.data?.[kind].join(", ")}
          </li>
        ))}
      </ul>
    </>
  );
}
