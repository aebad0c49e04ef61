import { useMutation, useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useMemo, useState } from "react";
import {
  changePolicy,
  createPolicy,
  getPolicy,
  type Policy,
  type PolicyInput,
  type PolicyType,
  type StoredPolicy,
} from "../api/policies.ts";
import { ApiError } from "../api/request.ts";
import { address } from "../api/routes.ts";
import type { Schemas } from "../api/schemas.ts";
import { actionsQuery } from "../catalog/actions.ts";
import { destinationOf, keepInPack, placeOf } from "../definitions/storage.ts";
import { fieldsOf, withLabel } from "../form/fields.ts";
import { ParameterForm } from "../form/ParameterForm.tsx";
import { useCan } from "../permissions.ts";
import { randomName } from "../platform.ts";
import { Conflict, isOvertaken } from "../ui/Conflict.tsx";
import { CopyButton } from "../ui/CopyButton.tsx";
import { curlCommand } from "../ui/commands.ts";
import { textOfValues } from "../ui/diff.ts";
import { covers } from "./covers.ts";
import { namesHosts } from "./hostTargets.ts";

/** Fields that all policies have, beside the parameters of their types. */
const COMMON: Schemas = {
  enabled: { type: "boolean", default: true, description: "Disabled policies are ignored." },
  description: { type: "string", description: "The purpose of this policy." },
};

/** Fields that can't be changed later. */
const IDENTITY: Schemas = {
  action_ref: {
    title: "Applies to",
    type: "string",
    required: true,
    position: 0,
    description:
      "An action, such as core.local. An approval or window can also apply to group:NAME or host:NAME.",
  },
  name: {
    type: "string",
    required: true,
    position: 1,
    description: "Must be unique within the action's pack.",
  },
};

const HOST_IDENTITY: Schemas = {
  action_ref: { ...IDENTITY.action_ref, description: "A group or a host, such as group:prod or host:db1." },
  name: { ...IDENTITY.name, description: "The name of the policy, such as production." },
};

/** The fields that an approval on hosts shows at first, in their order. */
const MAIN_FOR_HOSTS = ["action_ref", "name", "users", "roles", "allow_requester", "exempt"];

interface Props {
  type: PolicyType;
  /** Absent for a new policy. */
  stored?: StoredPolicy;
  /** The action for which a new policy is meant. */
  action?: string | undefined;
  /** Set if a new policy must target a group or a host, not an action. */
  isForHosts?: boolean;
  onSaved: (policy: Policy) => void;
  onCancel?: () => void;
}

/** The form for a policy of one type. */
export function PolicyForm({ type, stored, action, isForHosts, onSaved, onCancel }: Props): ReactNode {
  const client = useQueryClient();
  const old = stored?.policy;
  const canListActions = useCan("action_list");
  const fields = useMemo(() => {
    const own = { ...(stored ? {} : isForHosts ? HOST_IDENTITY : IDENTITY), ...type.parameters };
    const isBrief = isForHosts && type.ref === "action.approval";
    const main = isBrief ? MAIN_FOR_HOSTS : Object.keys(own);
    const all = fieldsOf({ ...own, ...COMMON }, main).map(withLabel);
    return isBrief ? all.sort((a, b) => main.indexOf(a.name) - main.indexOf(b.name)) : all;
  }, [type, stored, isForHosts]);
  // A double click makes it once.
  const [key, setKey] = useState(randomName);
  const saving = useMutation({
    mutationFn: async ({ values, version }: { values: Record<string, unknown>; version: string | null }) => {
      const input = inputOf(type, old, values);
      const isOnHosts = namesHosts(input.resource_ref);
      if (isForHosts && !isOnHosts) {
        throw new ApiError(400, "Write group:NAME or host:NAME.", null, null, "action_ref");
      }
      const destination = await destinationOf(
        placeOf("policies", { pack: input.pack ?? "default", name: input.name }, old),
      );
      // The server takes policies for actions that don't exist yet; here it is a slip.
      const actions =
        canListActions && !old && !isOnHosts ? await client.ensureQueryData(actionsQuery) : null;
      if (actions && !actions.some(action => covers(input, action.ref))) {
        throw new ApiError(400, "Action not found.", null, null, "action_ref");
      }
      const policy = await (old ? changePolicy(old.ref, input, version) : createPolicy(input, key));
      const { name, description, enabled, resource_ref, policy_type, parameters } = input;
      await keepInPack(
        destination,
        async () => ({ name, description, enabled, resource_ref, policy_type, parameters }),
        !old,
      );
      return policy;
    },
    onSuccess: async policy => {
      await client.invalidateQueries({ queryKey: ["policies"] });
      await client.invalidateQueries({ queryKey: ["policy", policy.ref] });
      onSaved(policy);
    },
    onError: () => setKey(randomName()),
  });
  const values = saving.variables?.values ?? {};
  const initial = old
    ? { ...old.parameters, enabled: old.enabled, description: old.description ?? undefined }
    : { ...firstChoices(type), ...(action ? { action_ref: action } : {}) };
  return (
    <>
      <ParameterForm
        fields={fields}
        initial={initial}
        keptAs={`policy ${old?.ref ?? type.ref}`}
        submit="Save"
        isPending={saving.isPending}
        error={isOvertaken(saving.error) ? null : saving.error}
        onSubmit={values => saving.mutate({ values, version: stored?.version ?? null })}
        more={values => (
          <>
            {onCancel && (
              <button type="button" className="button" onClick={onCancel}>
                Cancel
              </button>
            )}
            {(old !== undefined || ("action_ref" in values && "name" in values)) && (
              <CopyButton
                text={() => commandFor(old, inputOf(type, old, values))}
                name="Copy as command"
                word="Command"
              />
            )}
          </>
        )}
      />
      {old && isOvertaken(saving.error) && (
        <Conflict
          read={async signal => {
            const { policy, version } = await getPolicy(old.ref, signal);
            const { parameters, enabled, description } = policy;
            return { text: textOfValues({ ...parameters, enabled, description }), version };
          }}
          mine={textOfValues({ ...defaultsOf(type), enabled: true, ...values })}
          onKeepMine={version => saving.mutate({ values, version })}
          onTakeTheirs={() => void client.invalidateQueries({ queryKey: ["policy", old.ref] })}
        />
      )}
    </>
  );
}

/** Returns a call of the API that stores a policy. */
function commandFor(old: Policy | undefined, input: PolicyInput): string {
  const path = old
    ? address("PUT /api/v1/policies/{ref}", { path: { ref: old.ref } })
    : address("POST /api/v1/policies");
  return curlCommand(old ? "PUT" : "POST", location.origin + path, input);
}

/** Returns what the server fills in for parameters that the form leaves out. */
function defaultsOf(type: PolicyType): Record<string, unknown> {
  return Object.fromEntries(Object.entries(type.parameters).map(([name, schema]) => [name, schema.default]));
}

/** Returns the values that a list shows before somebody chooses another one. */
function firstChoices(type: PolicyType): Record<string, unknown> {
  const choices = Object.entries(type.parameters).filter(([, schema]) => schema.required && schema.enum);
  return Object.fromEntries(choices.map(([name, schema]) => [name, schema.default ?? schema.enum?.[0]]));
}

/** Returns the policy with the values of the form. */
function inputOf(type: PolicyType, old: Policy | undefined, values: Record<string, unknown>): PolicyInput {
  const { action_ref, name, enabled = true, description, ...parameters } = values;
  const action = old?.resource_ref ?? String(action_ref);
  return {
    name: old?.name ?? String(name),
    pack: old?.pack ?? (namesHosts(action) ? undefined : action.split(".", 1)[0]) ?? "default",
    resource_ref: action,
    policy_type: type.ref,
    enabled: enabled === true,
    parameters,
    ...(typeof description === "string" ? { description } : {}),
    ...(old?.metadata_file ? { metadata_file: old.metadata_file } : {}),
  };
}
