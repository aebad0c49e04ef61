import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useMemo, useState } from "react";
import { changeConfig, getConfig, type PackConfig } from "../api/packs.ts";
import { address } from "../api/routes.ts";
import type { Schemas } from "../api/schemas.ts";
import { configQuery, packSetupsQuery } from "../catalog/packs.ts";
import { fieldsOf, withKeptSecrets, withoutSecrets } from "../form/fields.ts";
import { ParameterForm } from "../form/ParameterForm.tsx";
import { useCanForPack } from "../permissions.ts";
import { blockingError } from "../ui/blockingError.ts";
import { Conflict, isOvertaken } from "../ui/Conflict.tsx";
import { CopyButton } from "../ui/CopyButton.tsx";
import { curlCommand } from "../ui/commands.ts";
import { textOfValues } from "../ui/diff.ts";
import { JsonTree } from "../ui/JsonTree.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { keptValues } from "./config.ts";

const SECRET_REFERENCE = `\${secret:vault:secret/jira#token}`;

/** The form for a pack's configuration, made from its schema. */
export function Configuration({ pack }: { pack: string }): ReactNode {
  const config = useQuery(configQuery(pack));
  const canChange = useCanForPack("pack_config", pack);
  const [warnings, setWarnings] = useState<string[]>();
  const fault = blockingError(config);
  if (fault) return <Failure error={fault} retry={config.refetch} />;
  if (!config.data) return <Skeleton />;
  const { schema, config: stored } = config.data;
  if (!schema) return <p className="quiet-text">This pack has no configuration options.</p>;
  if (!canChange) return <JsonTree value={stored.values} path="config_context" />;
  return (
    <>
      <Form key={stored.version} pack={pack} schema={schema} stored={stored} onSaved={setWarnings} />
      {warnings && <p role="status">Saved. New executions use this configuration. {warnings.join(" ")}</p>}
    </>
  );
}

interface FormProps {
  pack: string;
  schema: Schemas;
  stored: PackConfig;
  onSaved: (warnings: string[]) => void;
}

function Form({ pack, schema, stored, onSaved }: FormProps): ReactNode {
  const client = useQueryClient();
  const kept = useMemo(() => keptValues(schema, stored.values), [schema, stored]);
  const fields = useMemo(
    () => withKeptSecrets(fieldsOf(schema, Object.keys(schema)), new Set(Object.keys(kept))),
    [schema, kept],
  );
  const reload = (): Promise<void> => client.resetQueries({ queryKey: ["pack config", pack] });
  const saving = useMutation({
    mutationFn: ({ values, version }: { values: Record<string, unknown>; version: string | null }) =>
      changeConfig(pack, { ...kept, ...values }, version),
    onSuccess: warnings => {
      onSaved(warnings);
      void client.invalidateQueries(packSetupsQuery);
      return reload();
    },
  });
  const values = saving.variables?.values ?? {};
  return (
    <>
      <ParameterForm
        fields={fields}
        initial={stored.values}
        takesExpressions
        keptAs={`config ${pack}`}
        submit="Save configuration"
        isPending={saving.isPending}
        error={isOvertaken(saving.error) ? null : saving.error}
        onSubmit={values => saving.mutate({ values, version: stored.version })}
        more={values => (
          <CopyButton
            text={() => {
              const body = { ...kept, ...withoutSecrets(fields, values) };
              const path = address("PUT /api/v1/configs/{pack}", { path: { pack } });
              return curlCommand("PUT", location.origin + path, body);
            }}
            name="Copy as command"
            word="Command"
          />
        )}
      />
      <p className="quiet-text">
        Secrets are encrypted when you save them. A value can also name a datastore key, as in{" "}
        <code>{"{{ st2kv.system.token }}"}</code>, or an external secret, as in{" "}
        <code>{SECRET_REFERENCE}</code>.
      </p>
      {isOvertaken(saving.error) && (
        <Conflict
          read={async signal => {
            const { values, version } = await getConfig(pack, signal);
            return { text: textOfValues(values), version };
          }}
          mine={textOfValues({ ...kept, ...withoutSecrets(fields, values) })}
          onKeepMine={version => saving.mutate({ values, version })}
          onTakeTheirs={() => void reload()}
        />
      )}
    </>
  );
}
