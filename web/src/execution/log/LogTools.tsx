import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { outputTextAddress } from "../../api/output.ts";
import { Icon } from "../../ui/Icon.tsx";
import { type Switch, useSwitch } from "../../ui/switch.ts";
import { timesSwitch, wrapSwitch } from "./switches.ts";
import type { Found } from "./useFind.ts";
import type { FollowedLog } from "./useLog.ts";

interface Props {
  log: FollowedLog;
  text: string;
  setText: (text: string) => void;
  found: Found;
  /** Key of the hit that is shown. */
  shown: string | null;
  /** Shows the next hit, or the one before. */
  showHit: (by: 1 | -1) => void;
}

/** Search, what is shown of the lines, and the download. */
export function LogTools({ log, text, setText, found, shown, showHit }: Props): ReactNode {
  const { output } = log;
  const hasOnlyErrors = log.lines.every(line => line.stream === "stderr");
  const hasErrors = log.before !== null || log.lines.some(line => line.stream === "stderr");
  return (
    <div className="log-tools">
      <search>
        <Icon name="search" />
        <input
          aria-label="Search log"
          placeholder="Search"
          value={text}
          onChange={event => setText(event.target.value)}
          onKeyDown={event => {
            if (event.key === "Enter") showHit(event.shiftKey ? -1 : 1);
          }}
        />
        {found.wanted && <output>{countText(found, shown)}</output>}
      </search>
      {(output.onlyErrors || (hasErrors && !hasOnlyErrors)) && (
        <Link
          className="button quiet"
          to="."
          search={old => ({ ...old, only: output.onlyErrors ? undefined : ("errors" as const) })}
          replace
          activeOptions={{ exact: true }}
          aria-current={output.onlyErrors ? "true" : undefined}
          title="Show only standard error"
        >
          stderr
        </Link>
      )}
      <Toggle state={timesSwitch} name="Timestamps" title="Show timestamps" />
      <Toggle state={wrapSwitch} name="Wrap" title="Wrap long lines" />
      <a
        className="button quiet"
        href={outputTextAddress(output)}
        download={`${output.id}.log`}
        aria-label="Download log"
        title="Download log"
      >
        <Icon name="download" />
      </a>
      {log.before !== null && (
        <button type="button" className="button quiet" onClick={() => void log.readEarlier()}>
          Load earlier lines
        </button>
      )}
      {log.error && <span role="alert">{log.error.message}</span>}
    </div>
  );
}

function countText({ hits, hasMore }: Found, shown: string | null): string {
  const count = `${hits.length.toLocaleString("en")}${hasMore ? "+" : ""}`;
  if (hits.length === 0) return hasMore ? "…" : "No matches";
  const position = hits.findIndex(hit => hit.key === shown);
  return position < 0 ? `${count} found` : `${position + 1} of ${count}`;
}

function Toggle({ state, name, title }: { state: Switch; name: string; title: string }): ReactNode {
  const isOn = useSwitch(state);
  return (
    <button
      type="button"
      className="button quiet"
      aria-pressed={isOn}
      title={title}
      onClick={() => state.set(!isOn)}
    >
      {name}
    </button>
  );
}
