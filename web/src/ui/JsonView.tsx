import { type ReactNode, useDeferredValue, useMemo, useState } from "react";
import { toJson } from "../api/json.ts";
import { findValues } from "../api/values.ts";
import { Icon } from "./Icon.tsx";
import { JsonTree } from "./JsonTree.tsx";

interface Props {
  value: unknown;
  /** Expression for the whole value. */
  path: string;
  /** Objects are open down to this depth. */
  openDepth?: number | undefined;
  /** The value for people who don't read JSON. */
  report: ReactNode;
  startsWithReport: boolean;
}

const NAMES = { report: "Report", tree: "Tree", text: "Text" } as const;
type Form = keyof typeof NAMES;

/** Most parts that a search shows. */
const MAX_FOUND = 200;
/** Longest text in characters that a page shows as a whole. */
const MAX_TEXT = 1_000_000;

/** A value as a report, a tree or text. A search shows the parts that match. */
export function JsonView({ value, path, openDepth, report, startsWithReport }: Props): ReactNode {
  const [form, setForm] = useState<Form>(startsWithReport ? "report" : "tree");
  const [typed, setTyped] = useState("");
  const wanted = useDeferredValue(typed.trim().toLowerCase());
  const forms = Object.keys(NAMES) as Form[];
  return (
    <div className="json-view">
      <div className="json-head">
        <search>
          <Icon name="search" />
          <input
            aria-label="Search keys and values"
            placeholder="Search"
            value={typed}
            onChange={event => setTyped(event.target.value)}
          />
        </search>
        {forms.map(name => (
          <button
            key={name}
            type="button"
            className="button quiet"
            aria-pressed={name === form}
            onClick={() => setForm(name)}
          >
            {NAMES[name]}
          </button>
        ))}
      </div>
      {wanted !== "" ? (
        <Found value={value} path={path} wanted={wanted} />
      ) : form === "report" ? (
        <div className="value-report">{report}</div>
      ) : form === "text" ? (
        <Text value={value} />
      ) : (
        <JsonTree value={value} path={path} openDepth={openDepth} />
      )}
    </div>
  );
}

function Found({ value, path, wanted }: { value: unknown; path: string; wanted: string }): ReactNode {
  const found = useMemo(() => findValues(value, path, wanted, MAX_FOUND), [value, path, wanted]);
  return (
    <>
      <p role="status">
        {found.length === 0 ? "No matches." : `${found.length}${found.length === MAX_FOUND ? "+" : ""} found`}
      </p>
      <ul className="json">
        {found.map(part => (
          <li key={part.path}>
            <JsonTree value={part.value} name={part.path} path={part.path} openDepth={0} />
          </li>
        ))}
      </ul>
    </>
  );
}

function Text({ value }: { value: unknown }): ReactNode {
  const text = useMemo(() => toJson(value, 2), [value]);
  if (text.length > MAX_TEXT) return <p>Too large to display as text. Download it instead.</p>;
  return <pre className="json-text">{text}</pre>;
}
