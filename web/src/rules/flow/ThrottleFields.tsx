import type { ReactNode } from "react";
import type { Throttle } from "../../api/rules.ts";
import { TextField } from "../../ui/TextField.tsx";

interface Kind {
  /** The key that only this kind has. */
  name: keyof Throttle;
  words: string;
  initial: Throttle;
  /** Key and label of its required duration. */
  window: [keyof Throttle, string];
}

const KINDS: Kind[] = [
  {
    name: "once_within",
    words: "Once per window",
    initial: { once_within: "15m" },
    window: ["once_within", "Window"],
  },
  {
    name: "once_after",
    words: "After a quiet period (debounce)",
    initial: { once_after: "30s" },
    window: ["once_after", "Quiet period"],
  },
  {
    name: "threshold",
    words: "When a threshold is reached",
    initial: { threshold: 5, within: "10m" },
    window: ["within", "Window"],
  },
  {
    name: "missing_for",
    words: "When events stop arriving",
    initial: { missing_for: "10m" },
    window: ["missing_for", "Missing for"],
  },
];

interface Props {
  throttle: Throttle;
  onChange: (throttle: Throttle | undefined) => void;
}

/** The kind of a rule's throttle, and the values of that kind. */
export function ThrottleFields({ throttle, onChange }: Props): ReactNode {
  const kind = KINDS.find(({ name }) => throttle[name] !== undefined);
  return (
    <>
      <label className="field">
        <span>Fire</span>
        <select
          className="input"
          value={kind?.name ?? ""}
          onChange={event => onChange(KINDS.find(({ name }) => name === event.target.value)?.initial)}
        >
          <option value="">For every event</option>
          {KINDS.map(({ name, words }) => (
            <option key={name} value={name}>
              {words}
            </option>
          ))}
        </select>
      </label>
      {kind?.name === "threshold" && (
        <TextField
          label="Number of events"
          type="number"
          min={1}
          value={throttle.threshold || ""}
          onChange={text => onChange({ ...throttle, threshold: Number(text) })}
        />
      )}
      {kind && (
        <TextField
          label={kind.window[1]}
          placeholder="30s, 15m, 2h or 1d"
          value={throttle[kind.window[0]] ?? ""}
          onChange={text => onChange({ ...throttle, [kind.window[0]]: text })}
        />
      )}
      {kind?.name === "once_after" && (
        <TextField
          label="Maximum wait"
          placeholder="No limit"
          value={throttle.max_wait ?? ""}
          onChange={text => onChange({ ...throttle, max_wait: text || undefined })}
        />
      )}
    </>
  );
}
