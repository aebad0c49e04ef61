import type { ReactNode } from "react";
import { TIMERS } from "../api/events.ts";
import type { Rule } from "../api/rules.ts";
import { TextField } from "../ui/TextField.tsx";

interface Props {
  rule: Rule;
  onChange: (changed: Partial<Rule>) => void;
  error: string | undefined;
}

/** The time within which a timer's job must succeed. With another trigger, it is shown until it is cleared. */
export function ExpectField({ rule, onChange, error }: Props): ReactNode {
  if (!TIMERS.has(rule.trigger.type) && !rule.expect) return null;
  return (
    <>
      <TextField
        label="Expect success within"
        placeholder="A duration, such as 30m"
        error={error}
        value={rule.expect?.success_within ?? ""}
        onChange={text => onChange({ expect: text ? { success_within: text } : undefined })}
      />
      <p>A run that hasn't succeeded by then is reported as late. It isn't stopped.</p>
    </>
  );
}
