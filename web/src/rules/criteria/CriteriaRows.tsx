import { type ReactNode, useId, useState } from "react";
import type { Criteria, Criterion } from "../../api/rules.ts";
import { randomName } from "../../platform.ts";
import { Icon } from "../../ui/Icon.tsx";
import { add, change, fieldOf, parsePattern, remove, textOfPattern, withOperator } from "./criteria.ts";
import { CONDITIONS, findOperator, OPERATORS } from "./operators.ts";
import { pathsOf } from "./paths.ts";
import "./criteria.css";

interface Props {
  criteria: Criteria;
  onChange: (criteria: Criteria) => void;
  /** Places of values in an event, with what it has there. */
  paths: Map<string, unknown>;
  /** How many events each criterion refused, by its field. */
  refusals?: Map<string, number>;
  /** What the fields begin with. */
  root?: "trigger" | "item";
}

/** A row for each criterion. All of them have to match. */
export function CriteriaRows({ criteria, onChange, paths, refusals, root = "trigger" }: Props): ReactNode {
  const keys = Object.keys(criteria);
  // Rows keep their identity while their fields are typed.
  const [ids, setIds] = useState(() => keys.map(randomName));
  return (
    <div className="criteria">
      <ol>
        {keys.map((key, index) => {
          const criterion = criteria[key];
          return (
            criterion && (
              <Row
                key={ids[index]}
                name={key}
                criterion={criterion}
                paths={paths}
                refused={refusals?.get(key) ?? 0}
                onField={field => onChange(change(criteria, key, { field }))}
                onCriterion={changed => onChange({ ...criteria, [key]: changed })}
                onRemove={() => {
                  setIds(ids.filter((_, other) => other !== index));
                  onChange(remove(criteria, key));
                }}
              />
            )
          );
        })}
      </ol>
      <button
        type="button"
        className="button"
        onClick={() => {
          setIds([...ids, randomName()]);
          onChange(add(criteria, `${root}.`));
        }}
      >
        <Icon name="plus" /> Add condition
      </button>
    </div>
  );
}

interface RowProps {
  name: string;
  criterion: Criterion;
  paths: Map<string, unknown>;
  refused: number;
  onField: (field: string) => void;
  onCriterion: (criterion: Criterion) => void;
  onRemove: () => void;
}

function Row({ name, criterion, paths, refused, onField, onCriterion, onRemove }: RowProps): ReactNode {
  const id = useId();
  const field = fieldOf(name);
  const operator = findOperator(criterion.type);
  const seen = paths.get(field);
  return (
    <li>
      <input
        className="input"
        aria-label="Field"
        list={`${id}-paths`}
        spellCheck={false}
        value={field}
        onChange={event => onField(event.target.value)}
      />
      <datalist id={`${id}-paths`}>
        {[...paths].map(([path, value]) => (
          <option key={path} value={path}>
            {value === undefined ? "" : textOfPattern(value).slice(0, 40)}
          </option>
        ))}
      </datalist>
      <select
        className="input"
        aria-label="Operator"
        value={operator?.name ?? criterion.type}
        onChange={event => onCriterion(withOperator(criterion, event.target.value))}
      >
        {!operator && <option>{criterion.type}</option>}
        {OPERATORS.map(({ name, words }) => (
          <option key={name} value={name}>
            {words}
          </option>
        ))}
      </select>
      {operator && operator.pattern !== "none" && operator.pattern !== "criteria" && (
        <Pattern
          key={operator.name}
          criterion={criterion}
          kind={operator.pattern}
          seen={seen}
          onChange={pattern => onCriterion({ ...criterion, pattern })}
        />
      )}
      <button
        type="button"
        className="button quiet"
        aria-label={`Remove condition on ${field}`}
        onClick={onRemove}
      >
        <Icon name="close" />
      </button>
      {operator?.pattern === "criteria" && (
        <Search criterion={criterion} items={seen} onChange={onCriterion} />
      )}
      {refused > 0 && <small>{refused === 1 ? "1 event" : `${refused} events`} didn't match</small>}
    </li>
  );
}

interface PatternProps {
  criterion: Criterion;
  kind: "any" | "text" | "number" | "list";
  /** What the latest event has in the field. */
  seen: unknown;
  onChange: (pattern: unknown) => void;
}

function Pattern({ criterion, kind, seen, onChange }: PatternProps): ReactNode {
  const [text, setText] = useState(() => textOfPattern(criterion.pattern));
  const hints = { list: "a, b, c", number: "60", any: "", text: "" };
  return (
    <input
      className="input"
      aria-label="Value"
      placeholder={seen === undefined ? hints[kind] : textOfPattern(seen).slice(0, 40)}
      value={text}
      onChange={event => {
        setText(event.target.value);
        onChange(parsePattern(event.target.value, kind, seen, criterion.pattern));
      }}
    />
  );
}

interface SearchProps {
  criterion: Criterion;
  /** The list in the latest event. */
  items: unknown;
  onChange: (criterion: Criterion) => void;
}

/** The criteria for the items of a list. */
function Search({ criterion, items, onChange }: SearchProps): ReactNode {
  const [first] = Array.isArray(items) ? items : [];
  return (
    <div className="search">
      <select
        className="input"
        aria-label="Match mode"
        value={criterion.condition ?? "any"}
        onChange={event => onChange({ ...criterion, condition: event.target.value })}
      >
        {Object.entries(CONDITIONS).map(([name, words]) => (
          <option key={name} value={name}>
            {words}
          </option>
        ))}
      </select>
      <CriteriaRows
        root="item"
        criteria={criterion.pattern as Criteria}
        onChange={pattern => onChange({ ...criterion, pattern })}
        paths={new Map([["item", first], ...pathsOf(first, "item")])}
      />
    </div>
  );
}
