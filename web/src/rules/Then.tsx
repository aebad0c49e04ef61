import { Link } from "@tanstack/react-router";
import { type ReactNode, useId, useMemo } from "react";
import type { Action } from "../api/actions.ts";
import { namedParameters } from "../api/raw.ts";
import type { Invocation } from "../api/rules.ts";
import { useActions, useNamedAction } from "../catalog/actions.ts";
import { fieldsOf, takesHosts, withKeptSecrets } from "../form/fields.ts";
import { ParameterFields } from "../form/ParameterFields.tsx";
import { MASK } from "../ui/commands.ts";
import { expressionFor } from "./criteria/paths.ts";
import { PoolField } from "./PoolField.tsx";

interface Props {
  action: Invocation;
  onChange: (action: Invocation) => void;
  /** Places of values in an event. */
  paths: Map<string, unknown>;
}

/** The last step: the action that runs, with its parameters. */
export function Then({ action, onChange, paths }: Props): ReactNode {
  const id = useId();
  const { data: actions = [] } = useActions();
  const isKnown = actions.some(known => known.ref === action.ref);
  const found = useNamedAction(action.ref);
  return (
    <section className="step" aria-label="Then">
      <h2>Then run</h2>
      <input
        className="input"
        aria-label="Action"
        list={id}
        placeholder="pack.action"
        spellCheck={false}
        value={action.ref}
        onChange={event => onChange({ ...action, ref: event.target.value.trim() })}
      />
      <datalist id={id}>
        {actions.map(action => (
          <option key={action.ref} value={action.ref}>
            {action.description}
          </option>
        ))}
      </datalist>
      {action.ref && actions.length > 0 && !isKnown && <p role="status">Action not found.</p>}
      {found && (
        <>
          <p>
            {found.description}{" "}
            <Link to="/actions/$ref" params={{ ref: found.ref }}>
              View action
            </Link>
          </p>
          <Parameters key={found.ref} found={found} action={action} onChange={onChange} paths={paths} />
        </>
      )}
      {action.ref && <PoolField pool={action.pool ?? ""} onChange={pool => onChange({ ...action, pool })} />}
    </section>
  );
}

function Parameters({ found, action, onChange, paths }: Props & { found: Action }): ReactNode {
  const parameters = namedParameters(action.parameters);
  const fields = useMemo(
    () =>
      fieldsOf(found.parameters, found.own).map(field => ({
        ...field,
        takesHosts: takesHosts(found, field),
      })),
    [found],
  );
  const kept = Object.keys(parameters).filter(name => parameters[name] === MASK);
  const foreign = Object.keys(parameters).filter(name => !(name in found.parameters));
  const drop = (): void => {
    const own = Object.entries(parameters).filter(([name]) => !foreign.includes(name));
    onChange({ ...action, parameters: Object.fromEntries(own) });
  };
  return (
    <>
      <ParameterFields
        fields={withKeptSecrets(fields, new Set(kept))}
        values={parameters}
        onChange={parameters => onChange({ ...action, parameters })}
        expressions={[...paths.keys()].map(expressionFor)}
      />
      {foreign.length > 0 && (
        <p role="alert">
          Unknown parameters: {foreign.join(", ")}.{" "}
          <button type="button" className="button" onClick={drop}>
            Remove
          </button>
        </p>
      )}
    </>
  );
}
