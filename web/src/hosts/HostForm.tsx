import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { getHost, type Host, setHost } from "../api/hosts.ts";
import { toJson } from "../api/json.ts";
import { orMissing } from "../api/missing.ts";
import type { Schemas } from "../api/schemas.ts";
import { type Field, fieldsOf } from "../form/fields.ts";
import { ParameterForm } from "../form/ParameterForm.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { sshKeysQuery, useHostChange } from "./queries.ts";

function fieldsFor(keys: string[]): Field[] {
  const schemas: Schemas = {
    name: { position: 0, title: "Name", required: true, description: "Runs select it as host:NAME." },
    address: {
      position: 1,
      title: "Address",
      description: "A DNS name or IP address. By default, the name.",
    },
    port: { position: 2, title: "Port", type: "integer", description: "22 by default." },
    user: { position: 3, title: "User", description: "The account that Squall logs in to." },
    groups: {
      position: 4,
      title: "Groups",
      description: "Separated by commas. Runs select one as group:NAME.",
    },
    key: {
      position: 5,
      title: "SSH key",
      enum: keys,
      description: "Without a stored key, the node's own key is used.",
    },
  };
  return fieldsOf(schemas, Object.keys(schemas));
}

function valuesOf(host: Host | null): Record<string, unknown> | null {
  return (
    host && {
      address: host.address,
      port: host.port,
      user: host.user,
      groups: host.groups.join(", "),
      key: host.key,
    }
  );
}

const trimmed = (value: unknown): string | undefined => String(value ?? "").trim() || undefined;

interface Props {
  /** `null` for a new host. */
  host: Host | null;
  onSaved: (name: string) => void;
  onCancel: () => void;
}

export function HostForm({ host, onSaved, onCancel }: Props): ReactNode {
  const [base] = useState(host);
  const { data, error, refetch } = useQuery(sshKeysQuery);
  const saving = useHostChange(
    async ({ name: typed, address, user, groups, ...rest }: Record<string, unknown>) => {
      const name = base?.name ?? String(typed).trim();
      if (toJson(valuesOf(await orMissing(getHost(name)))) !== toJson(valuesOf(base))) {
        throw new Error(
          base
            ? "Someone else has changed this host. Cancel to see their changes."
            : `A host named ${name} already exists.`,
        );
      }
      return setHost(name, {
        ...rest,
        address: trimmed(address),
        user: trimmed(user),
        groups: trimmed(groups)
          ?.split(/[\s,]+/)
          .filter(Boolean),
      });
    },
  );
  if (!data) return error ? <Failure error={error} retry={refetch} /> : <Skeleton />;
  const keys = data.map(key => key.name);
  return (
    <ParameterForm
      fields={fieldsFor(keys).filter(field => !base || field.name !== "name")}
      initial={valuesOf(base) ?? { key: keys.length === 1 ? keys[0] : undefined }}
      submit={base ? "Save" : "Add host"}
      isPending={saving.isPending}
      error={saving.error}
      takesFocus
      onSubmit={values => saving.mutate(values, { onSuccess: ({ name }) => onSaved(name) })}
      more={() => (
        <button type="button" className="button" onClick={onCancel}>
          Cancel
        </button>
      )}
    />
  );
}
