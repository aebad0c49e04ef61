import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { changeFiles, getTree } from "../../api/packs.ts";
import { type ExportedTest, exportTest } from "../../api/workflowTests.ts";
import { reloadPack } from "../../catalog/packs.ts";
import { CopyButton } from "../../ui/CopyButton.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { Skeleton } from "../../ui/Notice.tsx";

interface Props {
  run: string;
  /** The user may change the pack's files. */
  canSave: boolean;
  onSaved: () => void;
  onClose: () => void;
}

/** Shows the test that an execution makes, and saves it to the workflow's pack. */
export function SaveTestDialog(props: Props): ReactNode {
  const { data, error, isPending } = useQuery({
    queryKey: ["exported test", props.run],
    queryFn: ({ signal }) => exportTest(props.run, signal),
    gcTime: 0,
  });
  return (
    <Dialog title="Save execution as test" onClose={props.onClose}>
      {isPending && <Skeleton />}
      {error && <p role="alert">{error.message}</p>}
      {data ? (
        <TestForm test={data} {...props} />
      ) : (
        <footer>
          <button type="button" className="button" onClick={props.onClose}>
            Close
          </button>
        </footer>
      )}
    </Dialog>
  );
}

function TestForm({ test, canSave, onSaved, onClose }: Props & { test: ExportedTest }): ReactNode {
  const client = useQueryClient();
  const [name, setName] = useState(test.path.replace(/^.*\/|\.yaml$/g, ""));
  const [content, setContent] = useState(test.content);
  const path = `tests/workflows/${name.replace(/\.ya?ml$/, "")}.yaml`;
  const saving = useMutation({
    mutationFn: async () => {
      const tree = await getTree(test.pack);
      if (tree?.files.some(file => file.path === path))
        throw new Error(`${path} already exists. Choose another name.`);
      await changeFiles(test.pack, { files: { [path]: content } }, tree?.version ?? null);
    },
    onSuccess: () => {
      void reloadPack(client, test.pack);
      onSaved();
      onClose();
    },
  });
  return (
    <form
      className="parameters test-form"
      onSubmit={event => {
        event.preventDefault();
        saving.mutate();
      }}
    >
      <label className="field">
        <span>Name</span>
        <input
          className="input"
          required
          pattern="\w[\w.\-]*"
          title="Letters, digits, underscores, hyphens and dots"
          value={name}
          onChange={event => setName(event.target.value)}
        />
        <small>
          {test.pack}/{path}
        </small>
      </label>
      <label className="field">
        <span>Content</span>
        <textarea
          className="input"
          rows={12}
          wrap="off"
          spellCheck={false}
          value={content}
          onChange={event => setContent(event.target.value)}
        />
        <small>Known secrets are masked. Anyone who can view the pack can read the rest.</small>
      </label>
      {test.warnings.map(warning => (
        <p key={warning} className="list-limit">
          {warning}
        </p>
      ))}
      {!canSave && <p>You can't change this pack's files. Copy the test to the pack's repository instead.</p>}
      {saving.error && <p role="alert">{saving.error.message}</p>}
      <footer>
        <CopyButton text={content} name="Copy test" word="Copy" />
        <button type="button" className="button" onClick={onClose}>
          Cancel
        </button>
        <button type="submit" className="button primary" disabled={!canSave || saving.isPending}>
          Save test
        </button>
      </footer>
    </form>
  );
}
