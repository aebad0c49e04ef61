import { type ReactNode, useState } from "react";
import { toJson } from "../api/json.ts";
import { isFile, pathOf } from "../api/values.ts";
import { withoutAnsi } from "./ansi.ts";
import { CopyButton } from "./CopyButton.tsx";
import { FileLink } from "./FileLink.tsx";
import { Icon } from "./Icon.tsx";
import "./json.css";

interface Props {
  value: unknown;
  /** Expression for the whole value, to which the keys are added for "Copy path". */
  path: string;
  name?: string | undefined;
  depth?: number;
  /** Objects are open down to this depth. */
  openDepth?: number | undefined;
}

/** Entries of an object or list that are shown at first. */
const PAGE = 100;
const OPEN_DEPTH = 3;
const MAX_TEXT = 5000;

/** A value as a tree. Every part has its path and its text to copy. */
export function JsonTree({ value, path, name, depth = 0, openDepth = OPEN_DEPTH }: Props): ReactNode {
  if (typeof value !== "object" || value === null) return <Leaf value={value} path={path} name={name} />;
  if (isFile(value)) {
    return (
      <div className="leaf">
        <b>{name}</b>
        <FileLink file={value} />
        <Tools value={value} path={path} />
      </div>
    );
  }
  const size = Array.isArray(value) ? value.length : Object.keys(value).length;
  if (size === 0) return <Leaf value={Array.isArray(value) ? "[]" : "{}"} path={path} name={name} isPlain />;
  return <Branch value={value} size={size} path={path} name={name} depth={depth} openDepth={openDepth} />;
}

interface BranchProps {
  value: object;
  /** Number of its entries. */
  size: number;
  path: string;
  name: string | undefined;
  depth: number;
  openDepth: number;
}

function Branch({ value, size, path, name, depth, openDepth }: BranchProps): ReactNode {
  const [isOpen, setOpen] = useState(depth < openDepth);
  const [shown, setShown] = useState(PAGE);
  const isList = Array.isArray(value);
  // What is closed isn't made: large values have more parts than a page can hold.
  const children = (isOpen || name === undefined) && (
    <ul className="json">
      {firstEntries(value, shown).map(([key, item]) => (
        <li key={key}>
          <JsonTree
            value={item}
            name={key}
            path={pathOf(path, key, isList)}
            depth={depth + 1}
            openDepth={openDepth}
          />
        </li>
      ))}
      {size > shown && (
        <li>
          <button type="button" className="button quiet" onClick={() => setShown(shown + PAGE)}>
            {(size - shown).toLocaleString("en")} more
          </button>
        </li>
      )}
    </ul>
  );
  if (name === undefined) return children;
  return (
    <>
      <div className="branch">
        <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          <Icon name="right" />
          <b>{name}</b>
          <small>{countText(size, isList ? "item" : "key")}</small>
        </button>
        <Tools value={value} path={path} />
      </div>
      {children}
    </>
  );
}

function firstEntries(value: object, count: number): [string, unknown][] {
  return Array.isArray(value) ? Object.entries(value.slice(0, count)) : Object.entries(value).slice(0, count);
}

function countText(count: number, name: string): string {
  return `${count.toLocaleString("en")} ${name}${count === 1 ? "" : "s"}`;
}

interface LeafProps {
  value: unknown;
  path: string;
  name: string | undefined;
  /** The text isn't a string of the value. */
  isPlain?: boolean;
}

function Leaf({ value, path, name, isPlain = false }: LeafProps): ReactNode {
  const [isWhole, setWhole] = useState(false);
  const text = typeof value === "string" ? withoutAnsi(value) : toJson(value);
  const isBlock = text.includes("\n") || text.length > 200;
  const kind = isPlain ? "empty" : value === null ? "null" : typeof value;
  return (
    <div className="leaf" data-block={isBlock}>
      {name !== undefined && <b>{name}</b>}
      {text === "" ? (
        <small>empty</small>
      ) : (
        <code data-kind={kind}>{isWhole ? text : text.slice(0, MAX_TEXT)}</code>
      )}
      {text.length > MAX_TEXT && !isWhole && (
        <button type="button" className="button quiet" onClick={() => setWhole(true)}>
          {(text.length - MAX_TEXT).toLocaleString("en")} more characters
        </button>
      )}
      <Tools value={value} path={path} />
    </div>
  );
}

function Tools({ value, path }: { value: unknown; path: string }): ReactNode {
  // Made at the click: the texts of all parts together would be several times the value.
  const text = (): string => (typeof value === "string" ? value : toJson(value, 2));
  return (
    <span className="json-tools">
      <CopyButton text={text} name="Copy value" />
      <CopyButton text={path} name={`Copy path ${path}`} word="path" />
    </span>
  );
}
