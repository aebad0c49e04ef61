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
    | "/hosts"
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
  /** Other words by which the palette finds it. */
  words?: string;
}

const GROUPS: Record<string, Entry[]> = {
  Run: [
    { to: "/", icon: "overview", name: "Overview", key: "h" },
    {
      to: "/actions",
      icon: "actions",
      name: "Actions",
      key: "a",
      permission: "action_list",
      words: "scripts runbooks commands",
    },
    {
      to: "/executions",
      icon: "executions",
      name: "Executions",
      key: "e",
      permission: "execution_list",
      words: "runs history logs failures",
    },
    {
      to: "/inquiries",
      icon: "inquiries",
      name: "Approvals",
      key: "i",
      permission: "inquiry_list",
      words: "inquiries approve questions",
    },
  ],
  Automate: [
    {
      to: "/schedules",
      icon: "clock",
      name: "Schedules",
      key: "t",
      permission: "rule_list",
      words: "crontab timers jobs",
    },
    {
      to: "/workflows",
      icon: "workflows",
      name: "Workflows",
      key: "w",
      permission: "action_list",
      words: "steps designer",
    },
    { to: "/rules", icon: "rules", name: "Rules", key: "r", permission: "rule_list" },
    {
      to: "/policies",
      icon: "policies",
      name: "Policies",
      key: "o",
      permission: "policy_list",
      words: "retry concurrency windows freeze",
    },
  ],
  Connect: [
    {
      to: "/hosts",
      icon: "hosts",
      name: "Hosts",
      key: "m",
      holds: "/ssh-keys",
      words: "servers machines inventory ssh keys maintenance",
    },
    {
      to: "/events",
      icon: "events",
      name: "Events",
      key: "v",
      permission: "trigger_list",
      holds: "/triggers",
      words: "triggers",
    },
    { to: "/webhooks", icon: "link", name: "Webhooks", key: "b", permission: "webhook_list" },
    { to: "/sensors", icon: "sensors", name: "Sensors", key: "s", permission: "sensor_type_list" },
    {
      to: "/packs",
      icon: "packs",
      name: "Packs",
      key: "p",
      permission: "pack_list",
      words: "settings configuration routes notifications install",
    },
  ],
  Manage: [
    {
      to: "/datastore",
      icon: "datastore",
      name: "Datastore",
      key: "d",
      words: "secrets passwords keys variables",
    },
    {
      to: "/access",
      icon: "access",
      name: "Access",
      key: "u",
      permission: "api_key_list",
      words: "users roles teams permissions api tokens",
    },
    { to: "/cluster", icon: "cluster", name: "Cluster", key: "c", words: "nodes pools health" },
    { to: "/audit", icon: "audit", name: "Audit log", key: "l", permission: "audit_view" },
  ],
};

const ENTRIES = Object.values(GROUPS).flat();

/** Returns the titles of the groups that have some of these pages, with those pages. */
export const grouped = (shown: Entry[]): [string, Entry[]][] =>
  Object.entries(GROUPS)
    .map(([title, all]): [string, Entry[]] => [title, all.filter(entry => shown.includes(entry))])
    .filter(([, entries]) => entries.length > 0);

const BASIC_PAGES = ["/", "/executions", "/actions", "/inquiries"];

/** Returns `true` for the pages that users of runbooks need. */
export const isBasic = ({ to }: Entry): boolean => BASIC_PAGES.includes(to);

/** Returns the pages that the user may see. */
export function useEntries(): Entry[] {
  const isInsider = hasMoreThanShares(useSession().user);
  const checks = ENTRIES.flatMap(({ permission }) => (permission ? [{ permission }] : []));
  const allowed = usePermissions(checks);
  const isAllowed = (permission: string): boolean =>
    allowed?.[checks.findIndex(check => check.permission === permission)] ?? false;
  return ENTRIES.filter(({ to, permission }) =>
    to === "/cluster" || to === "/hosts" ? isInsider : !permission || isAllowed(permission),
  );
}
