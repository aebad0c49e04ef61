import { useMutation, useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { toJson } from "../api/json.ts";
import { getTeam, setTeam, type Team } from "../api/teams.ts";
import { ParameterForm } from "../form/ParameterForm.tsx";
import { teamsQuery } from "./queries.ts";
import { TEAM_FIELDS, teamOf, valuesOf } from "./teamFields.ts";

/** Edits a team, or creates one if `team` is `null`. */
export function TeamForm({ team, onClose }: { team: Team | null; onClose: () => void }): ReactNode {
  const client = useQueryClient();
  const [base] = useState(team);
  const saving = useMutation({
    mutationFn: async (values: Record<string, unknown>) => {
      const name = base?.name ?? String(values.name);
      if (toJson(await getTeam(name)) !== toJson(base)) {
        throw new Error(
          base
            ? "Someone else has changed this team. Cancel to see their changes."
            : `A team named ${name} already exists.`,
        );
      }
      await setTeam(name, teamOf(values));
    },
    onSettled: () => client.invalidateQueries(teamsQuery),
  });
  return (
    <ParameterForm
      fields={TEAM_FIELDS.filter(field => !base || field.name !== "name")}
      initial={base ? valuesOf(base) : {}}
      submit={base ? "Save" : "Create"}
      isPending={saving.isPending}
      error={saving.error}
      takesFocus
      onSubmit={values => saving.mutate(values, { onSuccess: onClose })}
      more={() => (
        <>
          <button type="button" className="button" onClick={onClose}>
            Cancel
          </button>
          <span className="quiet-text">If you keep teams in files or a manifest, update those too.</span>
        </>
      )}
    />
  );
}
