import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { type Choice, listChoices } from "../api/actions.ts";
import { toJson } from "../api/json.ts";
import { Icon } from "../ui/Icon.tsx";
import { hasWords } from "../ui/words.ts";
import { Chip } from "./Chip.tsx";
import { type Field, valuesIn } from "./fields.ts";
import type { InputProps } from "./input.ts";
import { Lookup, lookupStatus } from "./Lookup.tsx";

const MAX_SHOWN = 100;
/** As long as the server caches them. */
const CACHE_TIME = 30_000;

/** A searchable drop-down with the values that the server lists. A list parameter takes several. */
export function ChoiceInput({
  attributes,
  text,
  set,
  field,
  action,
}: InputProps & { field: Field; action: string }): ReactNode {
  const {
    data = [],
    error,
    isPending,
    refetch,
  } = useQuery({
    queryKey: ["choices", action, field.name],
    queryFn: ({ signal }) => listChoices(action, field.name, signal),
    staleTime: CACHE_TIME,
    // Each request may run an action.
    retry: false,
    refetchOnWindowFocus: false,
  });
  // `null` while the list is closed.
  const [search, setSearch] = useState<string | null>(null);
  const isOpen = search !== null && !error;
  const isMultiple = field.kind === "list";
  const selected = isMultiple ? valuesIn(field, text) : [];
  const setSelected = (values: unknown[]): void => set(values.length > 0 ? toJson(values) : "");
  const labelOf = (value: unknown): string =>
    data.find(choice => String(choice.value) === String(value))?.label ?? String(value);
  const current = isMultiple ? "" : labelOf(text);
  const found = isOpen
    ? data.filter(({ value, label }) => !selected.includes(value) && hasWords(search, [label, String(value)]))
    : [];
  const optionOf = ({ value, label }: Choice) => ({
    key: String(value),
    label: (
      <>
        {label ?? String(value)} {label && <small>{String(value)}</small>}
      </>
    ),
    choose: () => (isMultiple ? setSelected([...selected, value]) : set(String(value))),
  });
  return (
    <>
      <Lookup
        attributes={{ ...attributes, placeholder: isPending ? "Loading…" : current || "Search or select" }}
        current={current}
        search={search}
        setSearch={setSearch}
        onType={() => isMultiple || set("")}
        options={found.slice(0, MAX_SHOWN).map(optionOf)}
        status={lookupStatus(search, found.length, found.length - MAX_SHOWN, isPending)}
        hasFailed={error !== null}
        button={
          current &&
          !field.schema.required && (
            <button
              type="button"
              className="button quiet"
              aria-label={`Remove ${current}`}
              onClick={() => set("")}
            >
              <Icon name="close" />
            </button>
          )
        }
      />
      <ul className="picked">
        {selected.map(value => (
          <Chip
            key={String(value)}
            name={labelOf(value)}
            onRemove={() => setSelected(selected.filter(other => other !== value))}
          />
        ))}
      </ul>
      {error && (
        <small role="alert">
          {error.message}{" "}
          <button type="button" className="button" onClick={() => void refetch()}>
            Try again
          </button>
        </small>
      )}
    </>
  );
}
