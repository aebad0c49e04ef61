import { useIsMutating } from "@tanstack/react-query";
import {
  type FormEvent,
  type KeyboardEvent,
  type ReactNode,
  useCallback,
  useEffect,
  useRef,
  useState,
} from "react";
import { Control } from "./Control.tsx";
import { UPLOADS } from "./FileInput.tsx";
import { type Field, fieldOf, messageAtField, parseForm, textOf } from "./fields.ts";
import { useTexts } from "./useTexts.ts";
import "./form.css";

interface Props {
  fields: Field[];
  /** Values to begin with, for example those of an earlier execution. */
  initial: Record<string, unknown>;
  /** The server computes expressions in the values. */
  takesExpressions?: boolean;
  /** Name under which what is typed survives a reload of the page. */
  keptAs?: string;
  /** What was typed needn't be kept any more. By default, that is when the form was sent and there is no error. */
  isDone?: boolean;
  submit: string;
  isPending: boolean;
  error: Error | null;
  /** Whoever opens the page can type at once. */
  takesFocus?: boolean;
  onSubmit: (parameters: Record<string, unknown>) => void;
  /** What stands beside the button, for the values in the form at the moment. */
  more?: (parameters: Record<string, unknown>) => ReactNode;
}

/** A form for the parameters of an action or the answer to an inquiry. Ctrl-Enter sends it. */
export function ParameterForm(props: Props): ReactNode {
  const { fields, initial, keptAs, onSubmit } = props;
  const [wasSent, setSent] = useState(false);
  const typed = useTexts({ fields, initial, keptAs, isSent: props.isDone ?? (wasSent && !props.error) });
  const { texts } = typed;
  const [expressions, setExpressions] = useState<ReadonlySet<string>>(() => {
    // A switch, a drop-down or a picker can't show an expression.
    const isExpression = ({ name, kind }: Field): boolean =>
      /^(switch|choice|date|date-time|file)$/.test(kind) && /^[{$]\{/.test(texts[name] ?? "");
    return new Set(fields.filter(isExpression).map(field => field.name));
  });
  const [errors, setErrors] = useState<Record<string, string>>({});
  const isUploading = useIsMutating(UPLOADS) > 0;
  const form = useRef<HTMLFormElement>(null);
  const named = props.error && fieldOf(fields, props.error);
  const shown = named && props.error ? { ...errors, [named]: messageAtField(props.error) } : errors;

  const focus = useCallback((name: string): void => {
    const control = form.current?.elements.namedItem(name);
    if (!(control instanceof HTMLElement)) return;
    control.closest("details")?.setAttribute("open", "");
    control.focus();
  }, []);
  // biome-ignore lint/correctness/useExhaustiveDependencies: later, the focus is where the user has put it.
  useEffect(() => {
    if (!props.takesFocus) return;
    const first = fields.find(field => field.isMain);
    // The button would send the form at the next Enter.
    if (first) focus(first.name);
    else form.current?.focus();
  }, []);
  // biome-ignore lint/correctness/useExhaustiveDependencies: the same field may be wrong again.
  useEffect(() => {
    if (named) focus(named);
  }, [props.error, named, focus]);

  const submit = (event: FormEvent): void => {
    event.preventDefault();
    if (isUploading || props.isPending) return;
    const values = parseForm(fields, texts, initial);
    // A picker that is half filled in has no value, and would be left out silently.
    for (const { name } of form.current?.querySelectorAll<HTMLInputElement>("input[type^=date]:invalid") ??
      []) {
      values.errors[name] = "The date or time is incomplete or invalid.";
    }
    setErrors(values.errors);
    const [first] = Object.keys(values.errors);
    if (first) focus(first);
    else {
      setSent(true);
      onSubmit(values.parameters);
    }
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== "Enter") return;
    if (event.ctrlKey || event.metaKey) form.current?.requestSubmit();
    // It may be meant for what had the focus before.
    else if (props.takesFocus && event.target instanceof HTMLInputElement) event.preventDefault();
  };
  const toggleExpression = (field: Field): void => {
    const others = [...expressions].filter(name => name !== field.name);
    const isOn = others.length < expressions.size;
    setExpressions(new Set(isOn ? others : [...others, field.name]));
    typed.set(field.name, isOn ? textOf(field, field.schema.default) : "");
  };
  const control = (field: Field): ReactNode => (
    <Control
      key={field.name}
      field={field}
      text={texts[field.name] ?? ""}
      error={shown[field.name]}
      set={text => {
        typed.set(field.name, text);
        setErrors(({ [field.name]: _, ...others }) => others);
      }}
      {...((props.takesExpressions && field.kind !== "file" && !field.schema.verbatim) ||
      expressions.has(field.name)
        ? { expression: { isOn: expressions.has(field.name), toggle: () => toggleExpression(field) } }
        : {})}
    />
  );
  const more = fields.filter(field => !field.isMain);
  const isNeeded = ({ name }: Field): boolean =>
    shown[name] !== undefined || name in initial || typed.restored.has(name);
  return (
    <form ref={form} className="parameters" tabIndex={-1} onSubmit={submit} onKeyDown={onKeyDown} noValidate>
      {fields.filter(field => field.isMain).map(control)}
      {more.length > 0 && (
        <details open={more.some(isNeeded)}>
          <summary>
            {more.length} more {more.length === 1 ? "parameter" : "parameters"}
          </summary>
          {more.map(control)}
        </details>
      )}
      {props.error && !named && <p role="alert">{props.error.message}</p>}
      <footer>
        <button
          type="submit"
          className="button primary"
          disabled={props.isPending || isUploading}
          title="Ctrl-Enter"
        >
          {props.submit}
        </button>
        {keptAs && typed.isChanged && (
          <button type="button" className="button quiet" onClick={typed.reset}>
            Reset
          </button>
        )}
        {props.more?.(parseForm(fields, texts, initial).parameters)}
      </footer>
    </form>
  );
}
