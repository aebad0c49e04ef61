import { useMutation, useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { countEvents, latestEvent, sendEvent, TIMERS, type TriggerType } from "../api/events.ts";
import { parseJson, toJson } from "../api/json.ts";
import { useCan } from "../permissions.ts";
import { randomName } from "../platform.ts";
import { triggerTypesQuery, useRules } from "../rules/queries.ts";
import { scheduleOf } from "../rules/schedule.ts";
import { useNextTimes } from "../rules/useNextTimes.ts";
import { useSensors } from "../sensors/queries.ts";
import { useSession } from "../session.ts";
import { Time } from "../time/Time.tsx";
import { blockingError } from "../ui/blockingError.ts";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { useBackKey } from "../ui/useBackKey.ts";
import { NewRuleLink } from "./NewRuleLink.tsx";
import { triggersQuery, useTriggerNames } from "./triggerNames.ts";
import "./events.css";

const route = getRouteApi("/triggers/$ref");
const DAY = 24 * 60 * 60 * 1000;

/** One kind of events: who sends them, what they say, which rules wait for them, and a form for a test. */
export function TriggerPage(): ReactNode {
  useBackKey("/triggers");
  const { ref } = route.useParams();
  const types = useQuery(triggerTypesQuery);
  const type = types.data?.find(type => type.ref === ref);
  const fault = blockingError(types);
  if (fault) return <Failure error={fault} retry={types.refetch} />;
  if (!types.data) return <Skeleton />;
  if (!type) return <Notice title={`Trigger ${ref} not found`} />;
  return (
    <div className="page event">
      <header>
        <nav aria-label="Breadcrumb">
          <Link to="/triggers">Triggers</Link>
        </nav>
        <h1>{ref}</h1>
        <p>{type.description}</p>
        <div className="buttons">
          <NewRuleLink trigger={ref}>New rule</NewRuleLink>
          <Link to="/events" search={{ type: ref }} className="button">
            <Rate type={ref} />
          </Link>
        </div>
      </header>
      <section aria-label="Payload schema">
        <h2>Payload schema</h2>
        <Fields type={type} />
      </section>
      <div>
        <Rules type={ref} />
        <Triggers type={type} />
        <Sensors type={ref} />
        <Test type={ref} />
      </div>
    </div>
  );
}

function Rate({ type }: { type: string }): ReactNode {
  const { data } = useQuery({
    queryKey: ["events a day", type],
    queryFn: ({ signal }) => countEvents(type, Date.now() - DAY, signal),
    enabled: useCan("trigger_list") === true,
  });
  if (data === undefined) return "View events";
  return data === 1
    ? "1 event in the last 24 hours"
    : `${data.toLocaleString("en")} events in the last 24 hours`;
}

function Fields({ type }: { type: TriggerType }): ReactNode {
  const fields = Object.entries(type.payload_schema.properties ?? {});
  if (fields.length === 0) return <p>This trigger has no payload schema. Open an event to see its fields.</p>;
  return (
    <dl className="payload">
      {fields.map(([name, schema]) => (
        <div key={name}>
          <dt>
            <code>{name}</code> <small>{[schema.type ?? "any"].flat().join(" or ")}</small>
          </dt>
          <dd>{schema.description}</dd>
        </div>
      ))}
    </dl>
  );
}

function Rules({ type }: { type: string }): ReactNode {
  const { data } = useRules();
  const isHidden = useCan("rule_list") === false;
  const rules = data?.filter(rule => rule.trigger?.type === type) ?? [];
  if (isHidden) return null;
  return (
    <section aria-label="Rules">
      <h2>Rules</h2>
      {data && rules.length === 0 && <p>No rules use this trigger.</p>}
      <ul>
        {rules.map(({ ref = "", enabled }) => (
          <li key={ref}>
            <Link to="/rules/$ref" params={{ ref }}>
              {ref}
            </Link>
            {!enabled && " (disabled)"}
          </li>
        ))}
      </ul>
    </section>
  );
}

/** The parameters with which rules use the type: addresses of webhooks, schedules of timers. */
function Triggers({ type }: { type: TriggerType }): ReactNode {
  const { data } = useQuery(triggersQuery);
  const nextTimes = useNextTimes(TIMERS.has(type.ref));
  const triggers = data?.filter(trigger => trigger.type === type.ref) ?? [];
  if (triggers.length === 0 || !type.parameters_schema.properties) return null;
  return (
    <section aria-label="Parameters">
      <h2>Parameters in use</h2>
      <ul>
        {triggers.map(({ ref, parameters }) => (
          <li key={ref}>
            <Link to="/events" search={{ trigger: ref }} title={toJson(parameters)}>
              {scheduleOf({ type: type.ref, parameters }) || toJson(parameters)}
            </Link>
            <NextTime at={nextTimes.get(ref)} />
          </li>
        ))}
      </ul>
    </section>
  );
}

function NextTime({ at }: { at: string | undefined }): ReactNode {
  if (!at) return null;
  return (
    <span>
      next <Time at={Date.parse(at)} />
    </span>
  );
}

function Sensors({ type }: { type: string }): ReactNode {
  const { data = [] } = useSensors();
  const sensors = data.filter(sensor => sensor.trigger_types.includes(type));
  if (sensors.length === 0) return null;
  return (
    <section aria-label="Sensors">
      <h2>Sensors</h2>
      <ul>
        {sensors.map(({ ref }) => (
          <li key={ref}>
            <Link to="/sensors/$ref" params={{ ref }}>
              {ref}
            </Link>
          </li>
        ))}
      </ul>
    </section>
  );
}

/** A form that sends an event like the last one. */
function Test({ type }: { type: string }): ReactNode {
  const { user } = useSession();
  const example = useQuery({
    queryKey: ["example", type],
    queryFn: ({ signal }) => latestEvent({ type }, signal),
    enabled: user.isAdmin,
  });
  const triggers = useQuery(triggersQuery);
  if (!user.isAdmin || !triggers.data || example.data === undefined) return null;
  const refs = triggers.data.filter(trigger => trigger.type === type).map(trigger => trigger.ref);
  const [first] = refs;
  return (
    <section aria-label="Test">
      <h2>Send a test event</h2>
      {first ? (
        <TestForm refs={refs} first={first} payload={example.data?.payload ?? {}} />
      ) : (
        <p>This trigger requires parameters. Create a rule that uses it first.</p>
      )}
    </section>
  );
}

function TestForm({ refs, first, payload }: { refs: string[]; first: string; payload: unknown }): ReactNode {
  const navigate = route.useNavigate();
  const nameOf = useTriggerNames();
  const [ref, setRef] = useState(first);
  const [text, setText] = useState(() => toJson(payload, 2));
  const [key, setKey] = useState(randomName);
  const sending = useMutation({
    mutationFn: () => sendEvent(ref, parseJson(text), key),
    onSuccess: sent => navigate({ to: "/events/$id", params: { id: sent.id } }),
    onError: () => setKey(randomName()),
  });
  return (
    <form
      className="test-event"
      onSubmit={event => {
        event.preventDefault();
        sending.mutate();
      }}
    >
      {refs.length > 1 && (
        <select
          className="input"
          aria-label="Trigger"
          value={ref}
          onChange={event => setRef(event.target.value)}
        >
          {refs.map(ref => (
            <option key={ref} value={ref}>
              {nameOf(ref)}
            </option>
          ))}
        </select>
      )}
      <textarea
        className="input"
        aria-label="Payload as JSON"
        spellCheck={false}
        value={text}
        onChange={event => setText(event.target.value)}
      />
      {sending.error && <p role="alert">{sending.error.message}</p>}
      <p>This is a real event: matching rules run their actions.</p>
      <button type="submit" className="button" disabled={sending.isPending}>
        Send
      </button>
    </form>
  );
}
