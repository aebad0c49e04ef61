import { usePermissions } from "../permissions.ts";
import { useSession } from "../session.ts";
import { hasMoreThanShares } from "../teams.ts";
import type { IconName } from "../ui/Icon.tsx";

interface Entry {
  to:
    | "/"
    | "/executions"
    | "/actions"
    | "/inquiries"
    | "/schedules"
    | "/rules"
    | "/events"
    | "/webhooks"
    | "/workflows"
    | "/packs"
    | "/datastore"
    | "/policies"
    | "/sensors"
    | "/cluster"
    | "/access"
    | "/audit";
  icon: IconName;
  name: string;
  /** Leads there after a `g`. */
  key: string;
  /** Beginning of other addresses that belong to it. */
  holds?: string;
  /** Without this permission the page has nothing to show. */
  permission?: string;
  /** Stands apart from the entries before it. */
  startsGroup?: boolean;
}

const ENTRIES: Entry[] = [
  { to: "/", icon: "overview", name: "Overview", key: "h" },
  { to: "/executions", icon: "executions", name: "Executions", key: "e", permission: "execution_list" },
  { to: "/actions", icon: "actions", name: "Actions", key: "a", permission: "action_list" },
  { to: "/inquiries", icon: "inquiries", name: "Inquiries", key: "i", permission: "inquiry_list" },
  { to: "/schedules", icon: "clock", name: "Schedules", key: "t", permission: "rule_list" },
  { to: "/rules", icon: "rules", name: "Rules", key: "r", permission: "rule_list", startsGroup: true },
  { to: "/events", icon: "events", name: "Events", key: "v", permission: "trigger_list", holds: "/triggers" },
  { to: "/webhooks", icon: "link", name: "Webhooks", key: "b", permission: "webhook_list" },
  { to: "/workflows", icon: "workflows", name: "Workflows", key: "w", permission: "action_list" },
  { to: "/packs", icon: "packs", name: "Packs", key: "p", permission: "pack_list" },
  { to: "/datastore", icon: "datastore", name: "Datastore", key: "d", startsGroup: true },
  { to: "/policies", icon: "policies", name: "Policies", key: "o", permission: "policy_list" },
  { to: "/sensors", icon: "sensors", name: "Sensors", key: "s", permission: "sensor_type_list" },
  { to: "/cluster", icon: "cluster", name: "Cluster", key: "c" },
  { to: "/access", icon: "access", name: "Access", key: "u", permission: "api_key_list" },
  { to: "/audit", icon: "audit", name: "Audit log", key: "l", permission: "audit_view" },
];

const BASIC_PAGES = ["/", "/executions", "/actions", "/inquiries"];

/** Returns `true` for the pages that users of runbooks need. */
export const isBasic = ({ to }: Entry): boolean => BASIC_PAGES.includes(to);

/** Returns the pages that the user may see. */
export function useEntries(): Entry[] {
  const seesCluster = hasMoreThanShares(useSession().user);
  const checks = ENTRIES.flatMap(({ permission }) => (permission ? [{ permission }] : []));
  const allowed = usePermissions(checks);
  const isAllowed = (permission: string): boolean =>
    allowed?.[checks.findIndex(check => check.permission === permission)] ?? false;
  return ENTRIES.filter(({ to, permission }) =>
    to === "/cluster" ? seesCluster : !permission || isAllowed(permission),
  );
}
