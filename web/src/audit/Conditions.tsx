import { getRouteApi } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { UntilField } from "../time/UntilField.tsx";
import { Icon } from "../ui/Icon.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import type { AuditSearch } from "./search.ts";

const route = getRouteApi("/audit");

const EVENTS = { change: "Changes", sign_in: "Sign-ins", read: "Secret reads" };
const OUTCOMES = { succeeded: "Succeeded", accepted: "Accepted", refused: "Denied", failed: "Failed" };
const RANGES = { "1h": "Last hour", "1d": "Last 24 hours", "7d": "Last 7 days", "30d": "Last 30 days" };

/** What the list is limited to. */
export function Conditions({ search }: { search: AuditSearch }): ReactNode {
  const navigate = route.useNavigate();
  const set = (name: keyof AuditSearch, value: string): void =>
    void navigate({ search: old => ({ ...old, [name]: value || undefined }), replace: true });
  return (
    <>
      <SearchField
        name="Resource name"
        placeholder="acme.deploy, acme.*"
        text={search.resource ?? ""}
        onChange={text => set("resource", text)}
      />
      <Choice
        name="Event"
        all="All events"
        choices={EVENTS}
        value={search.event}
        set={text => set("event", text)}
      />
      <Choice
        name="Outcome"
        all="All outcomes"
        choices={OUTCOMES}
        value={search.outcome}
        set={text => set("outcome", text)}
      />
      <Choice
        name="Time"
        all="All time"
        choices={RANGES}
        value={search.since}
        set={text => set("since", text)}
      />
      <UntilField until={search.until} onChange={until => set("until", until ?? "")} />
      <input
        className="input"
        aria-label="User"
        placeholder="User"
        value={search.user ?? ""}
        onChange={event => set("user", event.target.value.trim())}
      />
      {(["type", "address"] as const).map(
        name =>
          search[name] && (
            <button
              key={name}
              type="button"
              className="button"
              title="Remove filter"
              onClick={() => set(name, "")}
            >
              {search[name].replaceAll("_", " ")} <Icon name="close" />
            </button>
          ),
      )}
    </>
  );
}

interface ChoiceProps {
  name: string;
  all: string;
  choices: Record<string, string>;
  value: string | undefined;
  set: (value: string) => void;
}

function Choice({ name, all, choices, value = "", set }: ChoiceProps): ReactNode {
  return (
    <select className="input" aria-label={name} value={value} onChange={event => set(event.target.value)}>
      <option value="">{all}</option>
      {Object.entries(choices).map(([value, text]) => (
        <option key={value} value={value}>
          {text}
        </option>
      ))}
      {value !== "" && !(value in choices) && <option>{value}</option>}
    </select>
  );
}
