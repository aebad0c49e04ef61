import { useMutation, useQueryClient } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { deleteMute, type Mute, resumeRule, type Suspension } from "../../api/brakes.ts";
import { uidOf, usePermissions } from "../../permissions.ts";
import { useSession } from "../../session.ts";
import { Time } from "../../time/Time.tsx";
import { BRAKES_KEY, brakesOf, type RuleName, useBrakes } from "./useBrakes.ts";
import "./brakes.css";

/** The suspensions and mutes of some rules or of all, each with a button that ends it. */
export function BrakeList({ among }: { among?: RuleName[] }): ReactNode {
  const { data, error } = useBrakes();
  if (!data) return error && <p className="quiet-text">Can't load mutes and suspensions: {error.message}</p>;
  const { mutes, suspensions } = among ? brakesOf(data, ...among) : data;
  if (mutes.length + suspensions.length === 0) return null;
  return (
    <ul className="brakes" aria-label="Mutes and suspensions">
      {suspensions.map(suspension => (
        <Suspended key={suspension.rule} suspension={suspension} />
      ))}
      {mutes.map(mute => (
        <Muted key={mute.id} mute={mute} />
      ))}
    </ul>
  );
}

function Suspended({ suspension: { rule, since, reason } }: { suspension: Suspension }): ReactNode {
  return (
    <li className="suspended">
      <p>
        <b>Suspended:</b>{" "}
        <Link to="/rules/$ref" params={{ ref: rule }}>
          {rule}
        </Link>
        , <Time at={Date.parse(since)} />. Reason: {reason}
      </p>
      <EndButton
        name="Resume"
        permission="rule_modify"
        uid={uidOf("rule", rule)}
        end={() => resumeRule(rule)}
      />
    </li>
  );
}

function Muted({ mute: { id, rule, pack, key, author, until, reason } }: { mute: Mute }): ReactNode {
  const scope = rule ?? (pack ? `all rules of ${pack}` : "all rules");
  return (
    <li>
      <p>
        <b>Muted:</b> {scope}
        {key && ` for ${key}`}, by {author}. Ends <Time at={Date.parse(until)} />. Reason: {reason}
      </p>
      <EndButton
        name="Unmute"
        permission="rule_mute"
        uid={rule ? uidOf("rule", rule) : pack && `pack:${pack}`}
        end={() => deleteMute(id)}
      />
    </li>
  );
}

interface EndProps {
  name: string;
  permission: "rule_modify" | "rule_mute";
  /** The rule or pack that the user needs the permission for. Without one, only administrators get the button. */
  uid: string | null | undefined;
  end: () => Promise<void>;
}

function EndButton({ name, permission, uid, end }: EndProps): ReactNode {
  const client = useQueryClient();
  const { user } = useSession();
  const [isAllowed = user.isAdmin] = usePermissions(uid ? [{ permission, uid }] : []) ?? [];
  const ending = useMutation({
    mutationFn: end,
    onSettled: () => client.invalidateQueries({ queryKey: BRAKES_KEY }),
  });
  if (!isAllowed) return null;
  return (
    <>
      <button type="button" className="button" disabled={ending.isPending} onClick={() => ending.mutate()}>
        {name}
      </button>
      {ending.error && <span role="alert">{ending.error.message}</span>}
    </>
  );
}
