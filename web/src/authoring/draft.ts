/** The texts of the form, and their conversion to and from the API's description of an action. */
import type { ScriptLanguage, ScriptParameter, ScriptParameterType } from "../api/generated.ts";
import type { ScriptAction } from "../api/scriptActions.ts";

export interface ParameterDraft {
  /** Identifies the row while its name is typed. */
  id: number;
  name: string;
  type: ScriptParameterType;
  passedAs: string;
  description: string;
  isRequired: boolean;
  default: string;
  /** One on each line. */
  choices: string;
  /** The setting that holds a secret: `null` for none, and empty for one with the usual name. */
  setting: string | null;
}

export interface Draft {
  script: string;
  language: ScriptLanguage | "";
  title: string;
  name: string;
  pack: string;
  description: string;
  parameters: ParameterDraft[];
  isRemote: boolean;
  hosts: string;
  keySetting: string;
  sudo: boolean;
  timeout: string;
}

export function parameterDraft(parameter: Partial<ScriptParameter>, id: number): ParameterDraft {
  return {
    id,
    name: parameter.name ?? "",
    type: parameter.type ?? "string",
    passedAs: parameter.passed_as ?? "",
    description: parameter.description ?? "",
    isRequired: parameter.required ?? true,
    default: parameter.default ?? "",
    choices: parameter.choices?.join("\n") ?? "",
    setting: parameter.setting ?? null,
  };
}

export function draftOf(action: ScriptAction): Draft {
  return {
    script: action.script,
    language: action.language ?? "",
    title: action.title ?? "",
    name: action.name,
    pack: action.pack,
    description: action.description ?? "",
    parameters: action.parameters.map(parameterDraft),
    isRemote: Boolean(action.remote),
    hosts: action.remote?.hosts?.join(", ") ?? "",
    keySetting: action.remote?.key_setting ?? "",
    sudo: action.sudo,
    timeout: action.timeout ?? "1h",
  };
}

const items = (text: string, separator: RegExp): string[] =>
  text
    .split(separator)
    .map(item => item.trim())
    .filter(Boolean);

/** Leaves out the fields that the form hides, such as the hosts of an action that runs on the node. */
export function actionOf(draft: Draft): ScriptAction {
  const { script, title, description, sudo, timeout } = draft;
  const parameters = draft.parameters.map(
    ({ type, setting, ...one }): ScriptParameter => ({
      name: one.name.trim(),
      type,
      passed_as: one.passedAs,
      description: one.description,
      required: one.isRequired,
      default: type === "secret" || type === "file" ? "" : one.default,
      choices: type === "string" ? items(one.choices, /\n/) : [],
      setting:
        type === "secret" && setting !== null ? setting || nameFrom(`${one.name} for ${draft.name}`) : "",
    }),
  );
  return {
    pack: draft.pack.trim(),
    name: draft.name.trim(),
    title,
    description,
    script,
    language: draft.language || undefined,
    parameters,
    timeout,
    sudo,
    remote: draft.isRemote
      ? { hosts: items(draft.hosts, /[\s,;]/), key_setting: draft.keySetting }
      : undefined,
  };
}

/** Turns `Clean up café` into `clean_up_cafe`. */
export function nameFrom(title: string): string {
  return items(title.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase(), /[^a-z0-9]/).join("_");
}

export function passingOf({ name, passedAs }: ParameterDraft): string {
  return passedAs.trim() || `$${name.trim().toUpperCase() || "NAME"}`;
}

/** Returns the settings of the pack that an action reads. */
export function settingsOf({ remote, parameters }: ScriptAction): string[] {
  return [remote?.key_setting, ...parameters.map(one => one.setting)].flatMap(name => name || []);
}
