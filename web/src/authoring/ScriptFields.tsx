import { type ReactNode, useId, useState } from "react";
import { HostPicker } from "../form/HostPicker.tsx";
import { type Draft, nameFrom } from "./draft.ts";
import { Checkbox, Field } from "./Field.tsx";
import { ParameterRows } from "./ParameterRows.tsx";
import { packagesIn, parsePackages, withPackages } from "./packages.ts";
import { ScriptInput } from "./ScriptInput.tsx";

interface Props {
  draft: Draft;
  set: (change: Partial<Draft>) => void;
  /** The packs to choose from; `null` for an action that exists. */
  packs: string[] | null;
  /** The first line that the script will be saved with. */
  interpreter: string | undefined;
}

export function ScriptFields({ draft, set, packs, interpreter }: Props): ReactNode {
  const list = useId();
  const isPython = interpreter
    ? interpreter.includes("python")
    : draft.language === "python" || /^(#!.*python|import \w|from \S+ import )/m.test(draft.script);
  const followsTitle = packs !== null && draft.name === nameFrom(draft.title);
  return (
    <>
      <div className="script-fields">
        <Field
          label="Title"
          path="title"
          hint="What people see, such as Clear cache"
          value={draft.title}
          onChange={title => set(followsTitle ? { title, name: nameFrom(title) } : { title })}
        />
        <Field
          label="Name"
          path="name"
          hint="For rules and the command line"
          readOnly={!packs}
          value={draft.name}
          onChange={name => set({ name })}
        />
        <Field
          label="Pack"
          path="pack"
          hint={
            packs?.includes(draft.pack.trim()) === false
              ? "This pack will be created."
              : "A group of related actions"
          }
          list={list}
          readOnly={!packs}
          value={draft.pack}
          onChange={pack => set({ pack })}
        />
        <datalist id={list}>
          {packs?.map(pack => (
            <option key={pack} value={pack} />
          ))}
        </datalist>
      </div>
      <Field
        label="Description (optional)"
        path="description"
        value={draft.description}
        onChange={description => set({ description })}
      />
      <Field
        label="Script"
        path="script"
        hint="It succeeds if it exits with 0. People who can run it can read it, so pass passwords as secret parameters."
        editor={error => (
          <ScriptInput
            value={draft.script}
            onChange={script => set({ script })}
            isPython={isPython}
            error={error}
          />
        )}
        value={draft.script}
        onChange={script => set({ script })}
      />
      {/^\s*(?!#!)\S/.test(draft.script) && (
        <div className="script-fields">
          <Field
            label="Language"
            options={{ "": "Detect", shell: "Shell (Bash)", python: "Python" }}
            hint={interpreter ? `Adds ${interpreter}` : "The script has no #! line."}
            value={draft.language}
            onChange={language => set({ language })}
          />
        </div>
      )}
      {isPython && !draft.isRemote && <Packages draft={draft} set={set} />}
      <ParameterRows
        script={draft.script}
        parameters={draft.parameters}
        onChange={parameters => set({ parameters })}
      />
      <Target draft={draft} set={set} />
    </>
  );
}

function Packages({ draft: { script }, set }: Pick<Props, "draft" | "set">): ReactNode {
  const [typed, setTyped] = useState("");
  const listed = packagesIn(script).join(", ");
  return (
    <Field
      label="Packages (optional)"
      hint="Such as requests, boto3==1.35.0. The first run installs them, and its log shows the progress."
      value={parsePackages(typed).join(", ") === listed ? typed : listed}
      onChange={text => {
        setTyped(text);
        set({ script: withPackages(script, parsePackages(text)) });
      }}
    />
  );
}

function Target({ draft, set }: Pick<Props, "draft" | "set">): ReactNode {
  const keys: Record<string, string> = {
    "": "The host's or the node's",
    [draft.keySetting || "ssh_key"]: "Pack configuration",
  };
  return (
    <section aria-label="How it runs">
      <h2>How it runs</h2>
      <div className="script-fields">
        <Field
          label="Run on"
          options={{ node: "The Squall node", hosts: "Remote hosts (SSH)" }}
          value={draft.isRemote ? "hosts" : "node"}
          onChange={target => set({ isRemote: target === "hosts" })}
        />
        <Field
          label="Time limit"
          path="timeout"
          placeholder="1h"
          hint="The script is stopped after this time."
          value={draft.timeout}
          onChange={timeout => set({ timeout })}
        />
        {draft.isRemote && (
          <Field
            label="SSH key"
            path="remote.key_setting"
            options={keys}
            hint={draft.keySetting && "You enter it after saving."}
            value={draft.keySetting}
            onChange={keySetting => set({ keySetting })}
          />
        )}
      </div>
      {draft.isRemote && (
        <Field
          label="Hosts"
          path="remote.hosts"
          hint="For example: group:web, host:db1, deploy@web2:2222. If empty, whoever runs the action can name any host, which then gets the script's secrets."
          rows={1}
          value={draft.hosts}
          onChange={hosts => set({ hosts })}
        />
      )}
      {draft.isRemote && (
        <div>
          <HostPicker
            action={`${draft.pack.trim()}.*`}
            text={draft.hosts}
            separator=", "
            set={hosts => set({ hosts })}
          />
        </div>
      )}
      <Checkbox label="Run as root (sudo)" isOn={draft.sudo} onChange={sudo => set({ sudo })} />
    </section>
  );
}
