import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { getRule } from "../api/rules.ts";
import { blockingError } from "../ui/blockingError.ts";
import { DiffView } from "../ui/DiffView.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { loadYaml } from "../ui/yaml.ts";
import { writtenPart } from "./draft.ts";
import type { Draft } from "./keptDraft.ts";
import { mergeRules } from "./merge.ts";

interface Props {
  draft: Draft;
  onChoose: (draft: Draft) => void;
}

/** Shows what one's own changes would make of the rule that somebody else has stored meanwhile. */
export function Conflict({ draft, onChoose }: Props): ReactNode {
  const ref = draft.base.rule.ref ?? "";
  const theirs = useQuery({
    queryKey: ["conflict", ref, draft.base.tag],
    queryFn: async ({ signal }) => ({ version: await getRule(ref, signal), yaml: await loadYaml() }),
    staleTime: 0,
  });
  const fault = blockingError(theirs);
  if (fault) return <Failure error={fault} retry={theirs.refetch} />;
  if (!theirs.data) return <Skeleton />;
  const { version, yaml } = theirs.data;
  const merged = mergeRules(draft.base.rule, draft.rule, version.rule);
  return (
    <section aria-label="Edit conflict">
      <p role="alert">
        Someone else changed this rule while you were editing it. Merging makes these changes:
      </p>
      <DiffView before={yaml.write(writtenPart(version.rule))} after={yaml.write(writtenPart(merged.rule))} />
      {merged.conflicts.length > 0 && <p>You both changed {merged.conflicts.join(", ")}.</p>}
      <div className="buttons">
        <button
          type="button"
          className="button primary"
          onClick={() => onChoose({ rule: merged.rule, base: version })}
        >
          Merge changes
        </button>
        <button
          type="button"
          className="button"
          onClick={() => onChoose({ rule: version.rule, base: version })}
        >
          Discard my changes
        </button>
      </div>
    </section>
  );
}
