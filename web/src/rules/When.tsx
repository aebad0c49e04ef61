import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useMemo } from "react";
import type { TriggerType } from "../api/events.ts";
import type { Rule } from "../api/rules.ts";
import { webhookAddress, webhookUrlOf } from "../api/webhooks.ts";
import { fieldsOf, withLabel } from "../form/fields.ts";
import { ParameterFields } from "../form/ParameterFields.tsx";
import { clock, date } from "../time/format.ts";
import { useZone } from "../time/zone.ts";
import { CopyButton } from "../ui/CopyButton.tsx";
import { curlCommand } from "../ui/commands.ts";
import { triggerTypesQuery } from "./queries.ts";

interface Props {
  trigger: Rule["trigger"];
  onChange: (trigger: Rule["trigger"]) => void;
  nextTimes: string[];
  children: ReactNode;
}

/** The first step: the events that the rule waits for. */
export function When({ trigger, onChange, nextTimes, children }: Props): ReactNode {
  const { data: types = [] } = useQuery(triggerTypesQuery);
  const type = types.find(type => type.ref === trigger.type);
  const fields = useMemo(() => {
    const schemas = type?.parameters_schema.properties ?? {};
    return fieldsOf(schemas, Object.keys(schemas)).map(withLabel);
  }, [type]);
  const url = webhookUrlOf(trigger);
  return (
    <section className="step" aria-label="When">
      <h2>When</h2>
      <select
        className="input"
        aria-label="Trigger"
        value={trigger.type}
        onChange={event => onChange({ type: event.target.value, parameters: {} })}
      >
        {!type && <option value={trigger.type}>{trigger.type || "Select a trigger"}</option>}
        {byPack(types).map(([pack, types]) => (
          <optgroup key={pack} label={pack}>
            {types.map(type => (
              <option key={type.ref} value={type.ref}>
                {type.name}
              </option>
            ))}
          </optgroup>
        ))}
      </select>
      {type && (
        <p>
          {type.description}{" "}
          <Link to="/triggers/$ref" params={{ ref: type.ref }}>
            View trigger
          </Link>
        </p>
      )}
      {type && fields.length > 0 && (
        <ParameterFields
          key={type.ref}
          fields={fields}
          values={trigger.parameters ?? {}}
          // The trigger with the earlier parameters is another one.
          onChange={parameters => onChange({ type: trigger.type, parameters })}
        />
      )}
      {url && <Webhook url={url} />}
      {children}
      <NextTimes times={nextTimes} />
    </section>
  );
}

function byPack(types: TriggerType[]): [string, TriggerType[]][] {
  const packs = new Map<string, TriggerType[]>();
  for (const type of types) packs.set(type.pack, [...(packs.get(type.pack) ?? []), type]);
  return [...packs];
}

/** Where to send the events of a webhook. */
function Webhook({ url }: { url: string }): ReactNode {
  const address = webhookAddress(url);
  return (
    <div className="webhook">
      <code>
        {[...address.matchAll(/[^/]+\/*/g)].map(part => (
          <span key={part.index}>{part[0]}</span>
        ))}
      </code>
      <CopyButton text={address} name="Copy URL" />
      <CopyButton text={curlCommand("POST", address, {})} name="Copy as curl command" word="curl" />
    </div>
  );
}

function NextTimes({ times }: { times: string[] }): ReactNode {
  const zone = useZone();
  if (times.length === 0) return null;
  return (
    <div>
      <h3>Next runs ({zone})</h3>
      <ul className="next-times">
        {times.map(time => (
          <li key={time}>
            <time dateTime={time}>
              {date(Date.parse(time), zone)} {clock(Date.parse(time), zone)}
            </time>
          </li>
        ))}
      </ul>
    </div>
  );
}
