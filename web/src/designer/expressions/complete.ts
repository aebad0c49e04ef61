import { toJson } from "../../api/json.ts";
import { isFields, pathOf } from "../../api/values.ts";
import { type Dialect, delimit } from "../text/conditions.ts";
import type { Reference } from "./scope.ts";

export interface Suggestion {
  label: string;
  detail?: string;
  /** The inserted text, if it isn't the label. */
  apply?: string;
}

/** What can be typed at the cursor. */
export interface Suggestions {
  /** Number of characters before the cursor that a choice replaces. */
  typed: number;
  /** The same after the cursor. Only for expressions, whose options already match what was typed. */
  following?: number;
  options: Suggestion[];
}

const MAX_SUGGESTIONS = 100;
const MAX_PREVIEW_LENGTH = 80;

const OPEN_EXPRESSION = /(<%|\{\{)((?:(?!%>|\}\}|<%|\{\{).)*)$/s;
/** A call, the fields and indexes that follow it, and the beginning of another field. */
const MEMBER = /\b(\w+)\(["']?(\w*)["']?\)((?:\.\w+|\[\d+\])*)\.(\w*)$/;
const ARGUMENT = /\b(ctx|item|task_status)\(["']?(\w*)$/;

export function isInExpression(before: string): boolean {
  return OPEN_EXPRESSION.test(before);
}

/** Returns what fits between two parts of a text; `null` outside of expressions. */
export function completeExpression(before: string, after: string, scope: Reference[]): Suggestions | null {
  const [, opening, code = ""] = OPEN_EXPRESSION.exec(before) ?? [];
  if (!opening) return null;
  const dialect = opening === "{{" ? "jinja" : "yaql";
  const restOf = (pattern: RegExp): number => pattern.exec(after)?.[0].length ?? 0;

  const member = MEMBER.exec(code);
  if (member) {
    const [, name = "", argument, path = "", word = ""] = member;
    const value = (path.match(/\w+/g) ?? []).reduce(partOf, valueOfCall(scope, name, argument || undefined));
    const options = matching(fieldsIn(value), ([key]) => key, word).map(([key, field]) => {
      return { label: pathOf("", key, false).slice(1), detail: preview(field) };
    });
    return { typed: word.length, following: restOf(/^\w*/), options };
  }
  const optionOf = (reference: Reference): Suggestion => {
    const label = callOf(reference, dialect);
    return { label, detail: preview(reference.value) ?? reference.about, apply: code ? label : ` ${label}` };
  };
  const call = ARGUMENT.exec(code);
  if (call) {
    const calls = scope.filter(({ name }) => name === call[1]);
    const options = matching(calls, ({ argument = "" }) => argument, call[2] ?? "").map(optionOf);
    return { typed: call[0].length, following: restOf(/^\w*(["']?\))?/), options };
  }
  const word = /(?:^|[\s(,[=<>+*/-])([A-Za-z_]\w*|)$/.exec(code)?.[1];
  const isInString = /["']/.test(code.replace(/"[^"]*"|'[^']*'/g, ""));
  // An operator follows a value, and no other value.
  const isAfterValue = /[)\]"'\d]\s+\w*$/.test(code);
  if (word === undefined || isInString || isAfterValue) return null;
  const options = matching(scope, reference => callOf(reference, dialect), word).map(optionOf);
  return { typed: word.length, following: restOf(/^\w*/), options };
}

/** Returns whole expressions for everything in scope and its fields, to insert into plain text. */
export function wholeExpressions(scope: Reference[], dialect: Dialect): Suggestions {
  const share = Math.max(10, MAX_SUGGESTIONS / scope.length);
  const options = scope.slice(0, MAX_SUGGESTIONS).flatMap(reference => {
    const label = callOf(reference, dialect);
    const fields = fieldsIn(reference.value).slice(0, share);
    return [
      { label, detail: preview(reference.value) ?? reference.about },
      ...fields.map(([key, value]) => ({ label: pathOf(label, key, false), detail: preview(value) })),
    ];
  });
  return { typed: 0, options: options.map(option => ({ ...option, apply: delimit(option.label, dialect) })) };
}

/** Returns the delimiter that the expression at the cursor still lacks, if any. */
export function missingDelimiter(before: string, after: string): string {
  const opening = OPEN_EXPRESSION.exec(before)?.[1];
  if (!opening || /^(?:(?!<%|\{\{).)*(?:%>|\}\})/s.test(after)) return "";
  return opening === "{{" ? " }}" : " %>";
}

function callOf({ name, argument }: Reference, dialect: Dialect): string {
  if (argument === undefined) return `${name}()`;
  return dialect === "yaql" && /^[A-Za-z]\w*$/.test(argument)
    ? `${name}(${argument})`
    : `${name}('${argument}')`;
}

/** Without an argument, `ctx()` and `item()` return all values by name. */
function valueOfCall(scope: Reference[], name: string, argument: string | undefined): unknown {
  const calls = scope.filter(reference => reference.name === name);
  const exact = calls.find(reference => reference.argument === argument);
  return exact || argument
    ? exact?.value
    : Object.fromEntries(calls.map(call => [call.argument, call.value]));
}

function partOf(value: unknown, key: string): unknown {
  return Array.isArray(value) ? value[Number(key)] : isFields(value) ? value[key] : undefined;
}

function fieldsIn(value: unknown): [string, unknown][] {
  return isFields(value) ? Object.entries(value) : [];
}

/** Returns the entries whose names contain a word; the earlier they do, the earlier they come. */
function matching<T>(all: T[], nameOf: (entry: T) => string, word: string): T[] {
  const rank = (entry: T): number => nameOf(entry).toLowerCase().indexOf(word.toLowerCase());
  return all
    .filter(entry => rank(entry) >= 0)
    .sort((a, b) => rank(a) - rank(b))
    .slice(0, MAX_SUGGESTIONS);
}

function isKnown(value: unknown): boolean {
  return value !== undefined && fieldsIn(value).every(([, field]) => isKnown(field));
}

/** Returns the beginning of a value as JSON; `undefined` if the value isn't known. */
export function preview(value: unknown, length = MAX_PREVIEW_LENGTH): string | undefined {
  if (!isKnown(value)) return undefined;
  const text = toJson(value);
  return text.length > length ? `${text.slice(0, length)}…` : text;
}
