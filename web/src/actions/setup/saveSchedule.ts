import { orMissing } from "../../api/missing.ts";
import { namedParameters } from "../../api/raw.ts";
import { ApiError } from "../../api/request.ts";
import { getRule, type Rule, saveRule, tryRule, type Version } from "../../api/rules.ts";
import type { PendingFile } from "../../definitions/FileToCommit.tsx";
import { isReference, SecretKeys } from "../../definitions/secrets.ts";
import { type Destination, NameTakenError, writeDefinition } from "../../definitions/storage.ts";
import { valuesInFile } from "../../rules/draft.ts";
import { unmasked } from "../../rules/ruleFile.ts";

interface Schedule extends Version {
  destination: Destination;
  /** Names of the parameters for which a secret was typed. */
  secrets: string[];
  /** The user may do a dry run. */
  canTry: boolean;
}

/** Saves the rule of a schedule, unless it couldn't start its action. For a pack from git, it returns the file instead. */
export async function saveSchedule(schedule: Schedule): Promise<PendingFile | null> {
  const { destination, tag } = schedule;
  const { id, pack, name, action } = schedule.rule;
  if (!id && (await orMissing(getRule(`${pack}.${name}`)))) {
    throw new NameTakenError(`The pack ${pack} already has a rule with this name.`);
  }
  const parameters = { ...namedParameters(action.parameters) };
  const rule = { ...schedule.rule, action: { ...action, parameters } };
  const keys = new SecretKeys(pack, name);
  let isWriting = false;
  try {
    for (const secret of schedule.secrets) {
      const text = String(parameters[secret]);
      if (!isReference(text)) parameters[secret] = await keys.store(secret, text);
    }
    if (id && destination.storage !== "database")
      Object.assign(parameters, await unmasked(parameters, destination));
    if (schedule.canTry) await checkStart(rule);
    isWriting = true;
    if (destination.storage !== "database")
      return await writeDefinition(destination, id ? valuesInFile(rule) : newFile(rule), !id);
    await saveRule({ rule, tag });
    return null;
  } catch (error) {
    // Without a clear refusal, the rule may have been saved, and then needs its keys.
    const isRefused =
      error instanceof NameTakenError ||
      (error instanceof ApiError && error.status >= 400 && error.status < 500);
    if (!isWriting || isRefused) await keys.discard();
    throw error;
  }
}

function newFile({ name, enabled, trigger, while_running, expect, action }: Rule): Record<string, unknown> {
  return { name, enabled, trigger, while_running, expect, action };
}

async function checkStart(rule: Rule): Promise<void> {
  // The server tries a tick only without flow control.
  const { tick_failure: failure } = await tryRule({ ...rule, while_running: undefined }, 1);
  if (failure) throw new ApiError(400, failure.reason, null, null, failure.parameter);
}
