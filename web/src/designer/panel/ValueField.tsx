import { type KeyboardEvent, type ReactNode, useEffect, useId, useRef, useState } from "react";
import { flushSync } from "react-dom";
import {
  completeExpression,
  isInExpression,
  missingDelimiter,
  type Suggestion,
  type Suggestions,
  wholeExpressions,
} from "../expressions/complete.ts";
import type { Reference } from "../expressions/scope.ts";
import { IconButton } from "../icons.tsx";
import type { FieldScope } from "./form.ts";
import { useDraft } from "./useDraft.ts";

interface Props {
  label: string;
  /** The value in the workflow. */
  value: string;
  about?: string;
  placeholder?: string;
  error?: string;
  isRequired?: boolean;
  /** Values that are offered. Others can be typed. */
  choices?: string[];
  scope?: FieldScope;
  /** Buttons beside the label. */
  tools?: ReactNode;
  /** Applies what was typed: when the field is left, or with Enter. */
  onCommit: (value: string) => void;
}

/** The open list: why it was opened, the cursor's position, and the highlighted option. */
interface Menu {
  kind: "typing" | "insert" | "choices";
  at: number;
  active: number;
}

/** A field for one value of the workflow, which completes expressions. Shift-Enter adds a line. */
export function ValueField(props: Props): ReactNode {
  const { label, value, about, placeholder, error, isRequired, choices, scope, tools, onCommit } = props;
  const id = useId();
  const input = useRef<HTMLTextAreaElement>(null);
  const { text, setText, commit } = useDraft(value, onCommit);
  const [references, setReferences] = useState<Reference[]>([]);
  const [menu, setMenu] = useState<Menu | null>(null);
  const [before, after] = [text.slice(0, menu?.at), text.slice(menu?.at)];

  const suggest = (): Suggestions | null => {
    if (menu?.kind === "choices") {
      return {
        typed: before.length,
        following: after.length,
        options: (choices ?? []).map(label => ({ label })),
      };
    }
    if (!menu || !scope) return null;
    if (isInExpression(before)) return completeExpression(before, after, references);
    return menu.kind === "insert" ? wholeExpressions(references, scope.dialect) : null;
  };
  const { typed = 0, following = 0, options = [] } = suggest() ?? {};
  const activeId = menu && options.length > 0 ? `${id}-${menu.active}` : undefined;
  useEffect(() => {
    if (activeId) document.getElementById(activeId)?.scrollIntoView({ block: "nearest" });
  }, [activeId]);

  const open = (kind: Menu["kind"]): void => {
    const field = input.current;
    if (!field) return;
    if (document.activeElement !== field) {
      field.focus();
      field.setSelectionRange(text.length, text.length);
    }
    setMenu({ kind, at: field.selectionEnd, active: 0 });
  };
  const choose = (option: Suggestion): void => {
    const head = before.slice(0, before.length - typed) + (option.apply ?? option.label);
    const tail = after.slice(following);
    const changed = head + missingDelimiter(head, tail) + tail;
    flushSync(() => {
      setText(changed);
      setMenu(null);
    });
    input.current?.setSelectionRange(head.length, head.length);
    if (menu?.kind !== "typing") commit(changed);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const { key } = event;
    if (event.nativeEvent.isComposing) return;
    const active = menu && options[menu.active];
    const step = { ArrowDown: 1, ArrowUp: -1 }[key];
    if (key === " " && event.ctrlKey) open("insert");
    else if (event.shiftKey || event.ctrlKey || event.metaKey) return;
    else if (active && step)
      setMenu({ ...menu, active: (menu.active + step + options.length) % options.length });
    else if (active && key === "Enter") choose(active);
    else if (active && key === "Escape") setMenu(null);
    else if (choices && key === "ArrowDown") open("choices");
    else if (key === "Enter") commit(text);
    else return;
    event.preventDefault();
  };
  const opener = (kind: Menu["kind"]) => ({
    tabIndex: -1,
    // The field keeps the focus and its cursor.
    onMouseDown: (event: { preventDefault: () => void }) => event.preventDefault(),
    onClick: () => (menu?.kind === kind ? setMenu(null) : open(kind)),
  });

  return (
    <div className="field value-field">
      <div className="value-head">
        <label htmlFor={id}>
          {label}
          {isRequired && <small> required</small>}
        </label>
        {tools}
      </div>
      <div className="value-input">
        <textarea
          id={id}
          ref={input}
          className="input"
          rows={1}
          spellCheck={false}
          autoCapitalize="off"
          value={text}
          placeholder={placeholder}
          aria-invalid={error !== undefined}
          aria-describedby={`${id}-about`}
          aria-autocomplete={scope || choices ? "list" : undefined}
          aria-controls={activeId && `${id}-list`}
          aria-activedescendant={activeId}
          onFocus={() => void scope?.load().then(setReferences)}
          onChange={({ target }) => {
            setText(target.value);
            setMenu({ kind: "typing", at: target.selectionEnd, active: 0 });
          }}
          onSelect={({ currentTarget: { selectionEnd } }) =>
            setMenu(old => (old?.at === selectionEnd ? old : null))
          }
          onBlur={() => {
            setMenu(null);
            commit(text);
          }}
          onKeyDown={onKeyDown}
        />
        <span>
          {choices && <IconButton icon="down" label={`Choose ${label}`} {...opener("choices")} />}
          {scope && (
            <IconButton icon="braces" label={`Insert expression into ${label}`} {...opener("insert")} />
          )}
        </span>
        {activeId && (
          <div
            id={`${id}-list`}
            role="listbox"
            aria-label="Suggestions"
            tabIndex={-1}
            onMouseDown={event => event.preventDefault()}
          >
            {options.map((option, index) => (
              <button
                key={option.label}
                id={`${id}-${index}`}
                type="button"
                role="option"
                tabIndex={-1}
                aria-selected={index === menu?.active}
                onClick={() => choose(option)}
              >
                <code>{option.label}</code> <small>{option.detail}</small>
              </button>
            ))}
          </div>
        )}
      </div>
      <small id={`${id}-about`}>
        {error && <span role="alert">{error} </span>}
        {about}
      </small>
    </div>
  );
}
