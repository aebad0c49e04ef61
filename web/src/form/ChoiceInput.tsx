import { useQuery } from "@tanstack/react-query";
import { type KeyboardEvent, type ReactNode, useState } from "react";
import { type Choice, listChoices } from "../api/actions.ts";
import { toJson } from "../api/json.ts";
import { Icon } from "../ui/Icon.tsx";
import { hasWords } from "../ui/words.ts";
import { Chip } from "./Chip.tsx";
import { type Field, valuesIn } from "./fields.ts";
import type { InputProps } from "./input.ts";

const MAX_SHOWN = 100;
/** As long as the server caches them. */
const CACHE_TIME = 30_000;

const reveal = (option: HTMLElement | null): void => void option?.scrollIntoView({ block: "nearest" });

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
  const [active, setActive] = useState(0);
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
  const shown = found.slice(0, MAX_SHOWN);
  const open = (search: string): void => {
    setSearch(search);
    setActive(0);
  };
  const choose = ({ value }: Choice): void => {
    if (isMultiple) setSelected([...selected, value]);
    else set(String(value));
    setSearch(null);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step && !isOpen) open("");
    else if (step) setActive((active + step + shown.length) % Math.max(1, shown.length));
    else if (isOpen && event.key === "Escape") setSearch(null);
    else if (!isOpen || event.key !== "Enter") return;
    else if (shown[active]) choose(shown[active]);
    event.preventDefault();
    event.stopPropagation();
  };
  const listId = `${attributes.id}-choices`;
  return (
    <>
      <div className="lookup">
        <input
          {...attributes}
          role="combobox"
          aria-autocomplete="list"
          aria-expanded={shown.length > 0}
          aria-controls={listId}
          aria-activedescendant={shown[active] && `${listId}-${active}`}
          autoComplete="off"
          placeholder={isPending ? "Loading…" : current || "Search or select"}
          value={search ?? current}
          onChange={event => {
            open(event.target.value);
            if (!isMultiple) set("");
          }}
          onClick={() => open(search ?? "")}
          onBlur={() => setSearch(null)}
          onKeyDown={onKeyDown}
        />
        {current && !field.schema.required ? (
          <button
            type="button"
            className="button quiet"
            aria-label={`Remove ${current}`}
            onClick={() => set("")}
          >
            <Icon name="close" />
          </button>
        ) : (
          <Icon name="down" />
        )}
        <div hidden={!isOpen}>
          {/* The input keeps the focus during a click. */}
          <div
            id={listId}
            role="listbox"
            aria-label="Choices"
            tabIndex={-1}
            onMouseDown={event => event.preventDefault()}
          >
            {shown.map((choice, index) => (
              // biome-ignore lint/a11y/useKeyWithClickEvents: the input handles the keys.
              <div
                key={String(choice.value)}
                id={`${listId}-${index}`}
                ref={index === active ? reveal : null}
                role="option"
                tabIndex={-1}
                aria-selected={index === active}
                onClick={() => choose(choice)}
              >
                {choice.label ?? String(choice.value)} {choice.label && <small>{String(choice.value)}</small>}
              </div>
            ))}
          </div>
          <p role="status">
            {found.length === 0 &&
              (isPending ? "Loading…" : search ? "No matches." : "Nothing to choose from.")}
            {found.length > MAX_SHOWN &&
              `Type to search ${(found.length - MAX_SHOWN).toLocaleString("en")} more.`}
          </p>
        </div>
      </div>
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
