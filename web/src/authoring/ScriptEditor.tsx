import { useMutation } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { getScript, previewScript, type SavedScript, type ScriptPreview } from "../api/scriptActions.ts";
import { reportWarnings } from "../api/warnings.ts";
import { setPreferredPack } from "../catalog/preferredPack.ts";
import { FileToCommit } from "../definitions/FileToCommit.tsx";
import { Confirm } from "../ui/Confirm.tsx";
import { Conflict, isOvertaken, type Theirs } from "../ui/Conflict.tsx";
import { actionOf, settingsOf } from "./draft.ts";
import { Problems } from "./Field.tsx";
import { ScriptFields } from "./ScriptFields.tsx";
import { Trial } from "./Trial.tsx";
import { useDraft } from "./useDraft.ts";
import { useSaving } from "./useSaving.ts";

interface Props {
  initial: SavedScript;
  /** The packs to choose from; `null` for an action that exists. */
  packs: string[] | null;
  startsAtTrial?: boolean;
}

const textOf = (files: ScriptPreview["files"]): string =>
  files.map(file => `# ${file.path}\n${file.content}`).join("\n");

async function readTheirs(ref: string, signal: AbortSignal): Promise<Theirs> {
  const { action, version } = await getScript(ref, signal);
  return { text: textOf((await previewScript(action, signal)).files), version };
}

export function ScriptEditor({ initial, packs, startsAtTrial = false }: Props): ReactNode {
  const navigate = useNavigate();
  const isNew = packs !== null;
  const typed = useDraft(
    isNew ? "new script" : `script ${initial.action.pack}.${initial.action.name}`,
    initial,
  );
  const { draft } = typed;
  const pack = draft.pack.trim();
  const ref = `${pack}.${draft.name.trim()}`;
  const saving = useSaving({ draft, isNew, onSaved: typed.markSaved });
  const [isDiscarding, setDiscarding] = useState(false);
  const discarding = useMutation({
    mutationFn: async () => typed.replace(isNew ? initial : await getScript(ref)),
    onSuccess: saving.reset,
    onSettled: () => setDiscarding(false),
  });
  const [isAtTrial, setAtTrial] = useState(startsAtTrial);
  const [failures, setFailures] = useState(0);
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => {
    if (failures === 0 || saving.isPending) return;
    form.current
      ?.querySelector<HTMLElement>(
        '[aria-invalid="true"], [data-invalid="true"], .script-outcome:not(:empty)',
      )
      ?.focus();
  }, [failures, saving.isPending]);

  const save = async (next: "stay" | "try" | "leave", version = typed.version): Promise<boolean> => {
    setAtTrial(false);
    const attempt = await saving.save(version);
    if (attempt?.outcome !== "saved") {
      setFailures(count => count + 1);
      return false;
    }
    setAtTrial(next === "try");
    if (isNew) setPreferredPack(pack);
    if (next === "leave") {
      await navigate({ to: "/actions/$ref", params: { ref }, replace: isNew });
      const added = settingsOf(actionOf(draft)).filter(
        name => !settingsOf(actionOf(typed.base)).includes(name),
      );
      reportWarnings([
        ...(attempt.warnings ?? []),
        ...attempt.preview.warnings.map(warning => warning.message),
        ...added.map(name => `Make sure that ${name} is set in the configuration of the pack ${pack}.`),
      ]);
    } else if (isNew)
      await navigate({ to: "/actions/$ref/edit", params: { ref }, hash: "try", replace: true });
    return true;
  };
  const error = discarding.error ?? saving.error;
  return (
    <div className="script-editor">
      {/* Enter in a field doesn't save: the name can't be changed afterwards. */}
      <form className="parameters" ref={form} onSubmit={event => event.preventDefault()}>
        <Problems value={saving}>
          <ScriptFields
            draft={draft}
            set={typed.set}
            packs={packs}
            interpreter={saving.files.find(file => file.content.startsWith("#!"))?.content.split("\n", 1)[0]}
          />
        </Problems>
        <footer>
          <button
            type="button"
            className="button primary"
            disabled={saving.isPending}
            onClick={() => void save("try")}
          >
            Save and try
          </button>
          <button
            type="button"
            className="button"
            disabled={saving.isPending}
            onClick={() => void save("leave")}
          >
            Save
          </button>
          <span className="quiet-text" role="status">
            {saving.isPending ? "Saving…" : typed.isChanged ? "Unsaved changes" : !isNew && "Saved"}
          </span>
          {typed.isChanged && (
            <button type="button" className="button quiet end" onClick={() => setDiscarding(true)}>
              Discard changes
            </button>
          )}
        </footer>
        <div className="script-outcome" tabIndex={-1}>
          {isOvertaken(error) ? (
            <Conflict
              read={signal => readTheirs(ref, signal)}
              mine={textOf(saving.files)}
              onKeepMine={version => void save("stay", version)}
              onTakeTheirs={() => discarding.mutate()}
            />
          ) : (
            error && <p role="alert">{error.message}</p>
          )}
          {saving.isUncommitted && (
            <p>The pack {pack} comes from git. To try the script first, save it in another pack.</p>
          )}
          {saving.isUncommitted &&
            saving.files.map(({ path, content }) => (
              <FileToCommit key={path} pack={pack} path={path} text={content} />
            ))}
        </div>
        {saving.files.length > 0 && !saving.isUncommitted && (
          <details>
            <summary>Files in the pack</summary>
            <pre>{textOf(saving.files)}</pre>
          </details>
        )}
      </form>
      {isDiscarding && (
        <Confirm
          title="Discard your changes?"
          action="Discard"
          isPending={discarding.isPending}
          error={null}
          onConfirm={() => discarding.mutate()}
          onClose={() => setDiscarding(false)}
        />
      )}
      {!isNew && (
        <Trial
          saved={actionOf(typed.base)}
          save={typed.isChanged ? () => save("stay") : null}
          takesFocus={isAtTrial}
        />
      )}
    </div>
  );
}
