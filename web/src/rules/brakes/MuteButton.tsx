import { useMutation, useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { createMute } from "../../api/brakes.ts";
import type { Rule } from "../../api/rules.ts";
import { uidOf, usePermissions } from "../../permissions.ts";
import { Confirm } from "../../ui/Confirm.tsx";
import { TextField } from "../../ui/TextField.tsx";
import { BRAKES_KEY } from "./useBrakes.ts";

/** Mutes a stored rule, or one of its keys, for some time. */
export function MuteButton({ rule }: { rule: Rule }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const [canMute] = usePermissions([{ permission: "rule_mute", uid: uidOf("rule", rule.ref ?? "") }]) ?? [];
  if (!canMute) return null;
  return (
    <>
      <button type="button" className="button" onClick={() => setOpen(true)}>
        Mute
      </button>
      {isOpen && <MuteDialog rule={rule} onClose={() => setOpen(false)} />}
    </>
  );
}

interface DialogProps {
  rule: Pick<Rule, "ref" | "key">;
  onClose: () => void;
}

export function MuteDialog({ rule, onClose }: DialogProps): ReactNode {
  const client = useQueryClient();
  const [duration, setDuration] = useState("2h");
  const [reason, setReason] = useState("");
  const [key, setKey] = useState("");
  const muting = useMutation({
    mutationFn: async () => {
      if (!reason.trim()) throw new Error("Enter a reason.");
      await createMute({ rule: rule.ref, duration, reason, key: key || undefined });
    },
    onSuccess: async () => {
      await client.invalidateQueries({ queryKey: BRAKES_KEY });
      onClose();
    },
  });
  return (
    <Confirm
      title={`Mute rule ${rule.ref}?`}
      action="Mute"
      isDestructive={false}
      isPending={muting.isPending}
      error={muting.error}
      onConfirm={muting.mutate}
      onClose={onClose}
    >
      <p>Its events are recorded, but start no executions.</p>
      <TextField label="Duration" placeholder="30m, 2h or 1d" value={duration} onChange={setDuration} />
      <TextField label="Reason (required)" required value={reason} onChange={setReason} />
      {rule.key && (
        <TextField label="Only for this key" placeholder="All keys" value={key} onChange={setKey} />
      )}
    </Confirm>
  );
}
