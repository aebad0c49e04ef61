import { useEffect, useState } from "react";
import { toJson } from "../api/json.ts";
import type { SavedScript } from "../api/scriptActions.ts";
import { isFields } from "../api/values.ts";
import { keep, readKept } from "../ui/kept.ts";
import { type Draft, draftOf } from "./draft.ts";

interface State {
  draft: Draft;
  /** The draft before the changes, and its version on the server. */
  base: Draft;
  version: string | null;
}

function stateOf({ action, version }: SavedScript): State {
  return { draft: draftOf(action), base: draftOf(action), version };
}

function isState(kept: unknown, like: Draft): kept is State {
  const draft = isFields(kept) && kept.draft;
  return (
    isFields(draft) && Object.entries(like).every(([name, value]) => typeof draft[name] === typeof value)
  );
}

/** Holds what is typed. Unsaved changes survive a reload, together with the version that they are based on. */
export function useDraft(keptAs: string, initial: SavedScript) {
  const [state, setState] = useState(() => {
    const [kept, fresh] = [readKept(keptAs), stateOf(initial)];
    return isState(kept, fresh.draft) ? kept : fresh;
  });
  const isChanged = toJson(state.draft) !== toJson(state.base);
  useEffect(() => keep(keptAs, isChanged ? state : null), [keptAs, isChanged, state]);
  return {
    ...state,
    isChanged,
    set: (change: Partial<Draft>) => setState(old => ({ ...old, draft: { ...old.draft, ...change } })),
    markSaved: (base: Draft, version: string | null) => {
      // The page may have been left already.
      keep(keptAs, null);
      setState(old => ({ ...old, base, version }));
    },
    replace: (saved: SavedScript) => setState(stateOf(saved)),
  };
}
