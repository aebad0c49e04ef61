import { type ReactNode, useEffect, useState } from "react";
import { onWarnings } from "../api/warnings.ts";

const MAX_SHOWN = 5;

/** What validation has found in the last save. It outlasts the page, because saving often leaves the editor. */
export function SavedWarnings(): ReactNode {
  const [warnings, setWarnings] = useState<string[]>([]);
  useEffect(() => onWarnings(setWarnings), []);
  return (
    <div className="saved-warnings" aria-live="polite">
      {warnings.length > 0 && (
        <section className="callout" aria-label="Findings">
          <b>Your change is stored, but may not work as you expect</b>
          {warnings.slice(0, MAX_SHOWN).map(warning => (
            <p key={warning}>{warning}</p>
          ))}
          {warnings.length > MAX_SHOWN && <p>And {warnings.length - MAX_SHOWN} more.</p>}
          <button type="button" className="button" onClick={() => setWarnings([])}>
            Dismiss
          </button>
        </section>
      )}
    </div>
  );
}
