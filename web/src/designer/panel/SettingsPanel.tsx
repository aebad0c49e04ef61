import type { ReactNode } from "react";
import { CLEANUP_LABELS, CLEANUP_SECTIONS, type CleanupSection } from "../../catalog/cleanup.ts";
import type { Analysis } from "../analysis/analyze.ts";
import { parseOption, textOfValue } from "../fields.ts";
import { setCleanup } from "../text/operations.ts";
import type { GraphEditing } from "../useGraphEditing.ts";
import { Panel } from "./Panel.tsx";
import { ValueField } from "./ValueField.tsx";

const TIMEOUTS = [
  { key: "timeout", label: "Timeout", about: "Cancels the running tasks after this time, such as 2h" },
  {
    key: "cleanup_timeout",
    label: "Cleanup timeout",
    about: "Time for each of the two lists below. Default: 1h",
  },
] as const;

const ABOUT: Record<CleanupSection, string> = {
  on_failure: "These tasks start after a failed task, an error in an expression, or a timeout.",
  finally: "These tasks start last, also after success and cancellation.",
};

interface Props {
  analysis: Analysis;
  canEdit: boolean;
  editing: GraphEditing;
}

/** The timeouts and cleanup tasks of the whole workflow. */
export function SettingsPanel({ analysis, canEdit, editing }: Props): ReactNode {
  // A task that a transition leads to can't begin a cleanup.
  const targets = new Set(analysis.drawing.edges.map(edge => edge.to));
  const candidates = analysis.tasks.filter(task => task.cleanup || !targets.has(task.name));
  return (
    <Panel title="Workflow settings" onClose={() => editing.select()}>
      <fieldset className="parameters" disabled={!canEdit}>
        <div className="panel-section">
          {TIMEOUTS.map(({ key, label, about }) => (
            <ValueField
              key={key}
              label={label}
              about={about}
              value={textOfValue(analysis.timeouts[key])}
              onCommit={text =>
                editing.edit(source =>
                  text ? source.set([key], parseOption(text), "version") : source.remove([key]),
                )
              }
            />
          ))}
        </div>
        {CLEANUP_SECTIONS.map(section => (
          <section key={section} className="panel-section" aria-label={CLEANUP_LABELS[section]}>
            <h3>{CLEANUP_LABELS[section]}</h3>
            <p className="quiet-text">{ABOUT[section]}</p>
            {candidates.map(({ name, cleanup }) => (
              <label key={name}>
                <input
                  type="checkbox"
                  checked={cleanup === section}
                  disabled={cleanup !== undefined && cleanup !== section}
                  onChange={event =>
                    editing.edit(source => setCleanup(source, section, name, event.target.checked))
                  }
                />{" "}
                {name}
              </label>
            ))}
          </section>
        ))}
      </fieldset>
    </Panel>
  );
}
