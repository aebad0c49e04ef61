import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useEffect, useRef } from "react";
import { runAction } from "../api/actions.ts";
import { toJson } from "../api/json.ts";
import type { ScriptAction } from "../api/scriptActions.ts";
import { actionQuery } from "../catalog/actions.ts";
import { configQuery } from "../catalog/packs.ts";
import { Preview } from "../executions/preview/Preview.tsx";
import { runFields } from "../form/fields.ts";
import { ParameterForm } from "../form/ParameterForm.tsx";
import { useActionPermissions, useCanForPack } from "../permissions.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { settingsOf } from "./draft.ts";

interface Props {
  saved: ScriptAction;
  /** Saves the form's changes, if it has any, and returns whether that worked. */
  save: (() => Promise<boolean>) | null;
  takesFocus: boolean;
}

/** Runs the action beside its script, and shows the outcome. */
export function Trial({ saved, save, takesFocus }: Props): ReactNode {
  const ref = `${saved.pack}.${saved.name}`;
  const client = useQueryClient();
  const action = useQuery(actionQuery(ref));
  const canRun = useActionPermissions(ref)?.canRun;
  const running = useMutation({
    mutationFn: async (given: Record<string, unknown>) => {
      if (save && !(await save())) return null;
      // Saving may have removed parameters.
      const names = runFields(await client.fetchQuery(actionQuery(ref))).map(field => field.name);
      const parameters = Object.fromEntries(Object.entries(given).filter(([name]) => names.includes(name)));
      return (await runAction(ref, { parameters })).id;
    },
  });
  const section = useRef<HTMLElement>(null);
  const isLoaded = action.isSuccess;
  useEffect(() => {
    if (takesFocus && isLoaded) section.current?.focus();
  }, [takesFocus, isLoaded]);
  // The runner's secrets, such as an SSH password, may be needed to reach a host.
  const fields =
    action.data &&
    runFields(action.data).filter(
      field => field.isMain || (field.kind === "secret" && (saved.remote || saved.sudo)),
    );
  const canConfigure = useCanForPack("pack_config", saved.pack) === true;
  const config = useQuery({
    ...configQuery(saved.pack),
    enabled: canConfigure && settingsOf(saved).length > 0,
  });
  const settings = settingsOf(saved).filter(name => !config.isLoading && !config.data?.config.values[name]);
  return (
    <section className="script-trial" aria-label="Try it" ref={section} tabIndex={-1}>
      <h2>Try it</h2>
      <p className="quiet-text">
        {canRun === false ? "You can edit this action, but not run it." : "This runs the script for real."} To
        schedule or share it,{" "}
        <Link to="/actions/$ref" params={{ ref }}>
          open the action
        </Link>
        .
      </p>
      {settings.length > 0 && (
        <p className="callout">
          Before the first run, set <code>{settings.join(", ")}</code> in{" "}
          <Link to="/packs/$ref" params={{ ref: saved.pack }} search={{ show: "config" }}>
            the pack's configuration
          </Link>
          .
        </p>
      )}
      {action.isPending && <Skeleton />}
      {action.error && <Failure error={action.error} retry={action.refetch} />}
      {fields && canRun && (
        <ParameterForm
          key={toJson(fields)}
          fields={fields}
          initial={{}}
          keptAs={`try ${ref}`}
          isDone={false}
          submit={save ? "Save and run" : "Run"}
          isPending={running.isPending}
          error={running.error}
          onSubmit={running.mutate}
        />
      )}
      {running.data && <Preview key={running.data} id={running.data} onClose={running.reset} />}
    </section>
  );
}
