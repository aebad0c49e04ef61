import { type ReactNode, useDeferredValue, useMemo } from "react";
import type { ScriptParameter } from "../api/generated.ts";
import { Icon } from "../ui/Icon.tsx";
import { type ParameterDraft, parameterDraft, passingOf } from "./draft.ts";
import { Checkbox, Field } from "./Field.tsx";
import { findInputs } from "./inputs.ts";

const TYPES = {
  string: "Text",
  integer: "Whole number",
  number: "Decimal number",
  boolean: "Yes or no",
  secret: "Secret",
  file: "File",
};

interface Props {
  script: string;
  parameters: ParameterDraft[];
  onChange: (parameters: ParameterDraft[]) => void;
}

/** The script's parameters, and buttons for those that it appears to read. */
export function ParameterRows({ script, parameters, onChange }: Props): ReactNode {
  const text = useDeferredValue(script);
  const inputs = useMemo(() => findInputs(text), [text]);
  const missing = inputs.filter(input => !parameters.some(one => passingOf(one) === input.passed_as));
  const add = (parameter: Partial<ScriptParameter>): void =>
    onChange([...parameters, parameterDraft(parameter, (parameters.at(-1)?.id ?? -1) + 1)]);
  return (
    <section aria-label="Parameters">
      <h2>Parameters</h2>
      <p className="quiet-text">
        Each parameter becomes a field in the action's form. A script reads <code>site</code> as{" "}
        <code>"$SITE"</code> or <code>os.environ["SITE"]</code>, unless you pass it as an argument.
      </p>
      {parameters.map((parameter, index) => (
        <Row
          key={parameter.id}
          parameter={parameter}
          index={index}
          set={change => onChange(parameters.map(one => (one === parameter ? { ...one, ...change } : one)))}
          onRemove={() => onChange(parameters.filter(one => one !== parameter))}
        />
      ))}
      <div className="buttons">
        <button type="button" className="button" onClick={() => add({})}>
          <Icon name="plus" /> Add parameter
        </button>
        {missing.length > 0 && <span className="quiet-text">Found in the script:</span>}
        {missing.map(input => (
          <button
            key={input.passed_as}
            type="button"
            className="button"
            aria-label={`Add ${input.passed_as}`}
            onClick={() => add(input)}
          >
            <Icon name="plus" /> <code>{input.passed_as}</code>
          </button>
        ))}
      </div>
    </section>
  );
}

interface RowProps {
  parameter: ParameterDraft;
  index: number;
  set: (change: Partial<ParameterDraft>) => void;
  onRemove: () => void;
}

function Row({ parameter, index, set, onRemove }: RowProps): ReactNode {
  const { type, setting } = parameter;
  const path = `parameters.${index}`;
  const takesDefault = type !== "secret" && type !== "file";
  const isStored = type === "secret" && setting !== null;
  const hasValue = isStored || type === "boolean" || (takesDefault && parameter.default !== "");
  return (
    <fieldset>
      <legend>Parameter {index + 1}</legend>
      <div className="script-fields">
        <Field label="Name" path={`${path}.name`} value={parameter.name} onChange={name => set({ name })} />
        <Field label="Type" options={TYPES} value={type} onChange={type => set({ type })} />
        <Field
          label="Passed as"
          path={`${path}.passed_as`}
          hint="$VARIABLE, $1 or --option"
          placeholder={passingOf(parameter)}
          value={parameter.passedAs}
          onChange={passedAs => set({ passedAs })}
        />
        <Field
          label="Help text"
          path={`${path}.description`}
          value={parameter.description}
          onChange={description => set({ description })}
        />
        {takesDefault && (
          <Field
            label="Default"
            path={`${path}.default`}
            placeholder={type === "boolean" ? "false" : ""}
            value={parameter.default}
            onChange={text => set({ default: text })}
          />
        )}
        {type === "string" && (
          <Field
            label="Choices"
            path={`${path}.choices`}
            hint="Optional, one on each line"
            rows={1}
            value={parameter.choices}
            onChange={choices => set({ choices })}
          />
        )}
        {type === "secret" && (
          <Field
            label="Value"
            path={`${path}.setting`}
            options={{ asked: "Entered for each run", stored: "Pack configuration" }}
            hint={isStored && "You enter it after saving."}
            value={isStored ? "stored" : "asked"}
            onChange={source => set({ setting: source === "stored" ? "" : null })}
          />
        )}
      </div>
      <div className="buttons">
        {!hasValue && (
          <Checkbox
            label="Required"
            isOn={parameter.isRequired}
            onChange={isRequired => set({ isRequired })}
          />
        )}
        <button type="button" className="button quiet end" onClick={onRemove}>
          Remove
        </button>
      </div>
    </fieldset>
  );
}
