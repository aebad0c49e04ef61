/** An approval policy as its form has it. */
import type { Action } from "../../api/actions.ts";
import { orMissing } from "../../api/missing.ts";
import { changePolicy, createPolicy, getPolicy, type StoredPolicy } from "../../api/policies.ts";
import type { PendingFile } from "../../definitions/FileToCommit.tsx";
import { type Destination, NameTakenError, writeDefinition } from "../../definitions/storage.ts";
import { randomName } from "../../platform.ts";
import { parseSpan } from "../../time/format.ts";
import { APPROVAL } from "./queries.ts";

export interface ApprovalSettings {
  /** One name on each line. */
  users: string;
  roles: string;
  needsSecondPerson: boolean;
  /** A duration, or `never`. */
  expiry: string;
  /** Refs of the schedules whose runs need no approval. */
  exempt: string[];
}

const MINUTE = 60_000;
const DEFAULT_TTL = 1440;

export function settingsOf({
  users,
  roles,
  allow_requester,
  ttl,
  exempt_schedules,
}: Record<string, unknown>): ApprovalSettings {
  const lines = (names: unknown): string => (Array.isArray(names) ? names.join("\n") : "");
  const minutes = Number(ttl ?? DEFAULT_TTL);
  const expiry = minutes === 0 ? "never" : minutes % 60 === 0 ? `${minutes / 60}h` : `${minutes}m`;
  return {
    users: lines(users),
    roles: lines(roles),
    needsSecondPerson: allow_requester === false,
    expiry,
    exempt: namesIn(lines(exempt_schedules)),
  };
}

export const namesIn = (text: string): string[] => [
  ...new Set(
    text
      .split("\n")
      .map(name => name.trim())
      .filter(Boolean),
  ),
];

/** Returns the `ttl` of an approval in minutes; `null` if the text is invalid. */
export function ttlOf(expiry: string): number | null {
  if (expiry.trim().toLowerCase() === "never") return 0;
  const span = parseSpan(expiry);
  return span ? span / MINUTE : null;
}

export const policyName = (action: Action): string => `${action.name.replace(/[^\w-]/g, "_")}_approval`;

/** Creates the policy, or changes and enables the `current` one. For a pack from git, it returns the file instead. */
export async function saveApproval(
  action: Action,
  settings: ApprovalSettings,
  destination: Destination,
  current?: StoredPolicy,
): Promise<PendingFile | null> {
  const { pack, storage } = destination;
  const listed = (text: string): string[] | undefined => (text.trim() ? namesIn(text) : undefined);
  const parameters = {
    ...current?.policy.parameters,
    users: listed(settings.users),
    roles: listed(settings.roles),
    allow_requester: !settings.needsSecondPerson,
    ttl: ttlOf(settings.expiry),
    exempt_schedules: settings.exempt.length > 0 ? settings.exempt : undefined,
  };
  if (current) {
    const values = { enabled: true, parameters };
    if (storage !== "database") return writeDefinition(destination, values, false);
    await changePolicy(current.policy.ref, { ...current.policy, ...values }, current.version);
    return null;
  }
  const name = policyName(action);
  if (await orMissing(getPolicy(`${pack}.${name}`))) {
    throw new NameTakenError(`The pack ${pack} already has a policy named ${name}.`);
  }
  const values = { name, enabled: true, resource_ref: action.ref, policy_type: APPROVAL, parameters };
  if (storage !== "database") return writeDefinition(destination, values, true);
  await createPolicy({ ...values, pack }, randomName());
  return null;
}
