import { type InputHTMLAttributes, type KeyboardEvent, type ReactNode, useId, useState } from "react";
import { Icon } from "../ui/Icon.tsx";
import "./form.css";

export interface LookupOption {
  key: string;
  label: ReactNode;
  choose: () => void;
}

interface Props {
  attributes: InputHTMLAttributes<HTMLInputElement>;
  /** The text of the input while the list is closed. */
  current?: string;
  /** `null` while the list is closed. */
  search: string | null;
  setSearch: (search: string | null) => void;
  onType?: () => void;
  /** The matches of the search. */
  options: LookupOption[];
  /** A line below the options. */
  status: string;
  /** Hides the list. */
  hasFailed?: boolean;
  /** Replaces the arrow at the end of the input. */
  button?: ReactNode;
}

const reveal = (option: HTMLElement | null): void => void option?.scrollIntoView({ block: "nearest" });

/** An input with a drop-down of the options that match its text. */
export function Lookup(props: Props): ReactNode {
  const { attributes, current = "", search, setSearch, onType, options, status, hasFailed, button } = props;
  const listId = useId();
  const [active, setActive] = useState(0);
  const isOpen = search !== null && !hasFailed;
  const shown = isOpen ? options : [];
  const open = (search: string): void => {
    setSearch(search);
    setActive(0);
  };
  const choose = (option: LookupOption): void => {
    option.choose();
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
  return (
    <div className="lookup">
      <input
        {...attributes}
        role="combobox"
        aria-autocomplete="list"
        aria-expanded={shown.length > 0}
        aria-controls={listId}
        aria-activedescendant={shown[active] && `${listId}-${active}`}
        autoComplete="off"
        value={search ?? current}
        onChange={event => {
          open(event.target.value);
          onType?.();
        }}
        onClick={() => open(search ?? "")}
        onBlur={() => setSearch(null)}
        onKeyDown={onKeyDown}
      />
      {button || <Icon name="down" />}
      <div hidden={!isOpen}>
        {/* The input keeps the focus during a click. */}
        <div
          id={listId}
          role="listbox"
          aria-label="Choices"
          tabIndex={-1}
          onMouseDown={event => event.preventDefault()}
        >
          {shown.map((option, index) => (
            // biome-ignore lint/a11y/useKeyWithClickEvents: the input handles the keys.
            <div
              key={option.key}
              id={`${listId}-${index}`}
              ref={index === active ? reveal : null}
              role="option"
              tabIndex={-1}
              aria-selected={index === active}
              onClick={() => choose(option)}
            >
              {option.label}
            </div>
          ))}
        </div>
        <p role="status">{status}</p>
      </div>
    </div>
  );
}

/** Returns the status of a list that shows some options, and leaves `more` out. */
export function lookupStatus(search: string | null, shown: number, more: number, isPending: boolean): string {
  if (more > 0) return `Type to search ${more.toLocaleString("en")} more.`;
  if (shown > 0) return "";
  return isPending ? "Loading…" : search ? "No matches." : "Nothing to choose from.";
}
