import { type ReactNode, useState } from "react";
import { localTime, parseLocalTime } from "../time/format.ts";
import { useZone } from "../time/zone.ts";
import type { InputProps } from "./input.ts";

/** Times whose year has four digits in every zone. */
const MIN = "1001-01-01T00:00";
const MAX = "9998-12-31T23:59";

/** Picks a time in the page's zone. The field's text has it in UTC. */
export function DateTimeInput({ attributes, text, set }: InputProps): ReactNode {
  const zone = useZone();
  const textFor = (local: string): string => {
    const at = local >= MIN && local <= MAX ? parseLocalTime(local, zone) : null;
    return at === null ? "" : new Date(at).toISOString().replace(".000", "");
  };
  // A year that is half typed stays on screen, although it gives no text yet.
  const [typed, setTyped] = useState("");
  const at = Date.parse(text);
  const stored = Number.isNaN(at) ? "" : localTime(at, zone);
  return (
    <div className="date-time">
      <input
        {...attributes}
        type="datetime-local"
        min={MIN}
        max={MAX}
        value={textFor(typed) === text ? typed : stored}
        onChange={({ target }) => {
          setTyped(target.value);
          set(textFor(target.value));
        }}
      />
      <small>{zone}</small>
    </div>
  );
}
