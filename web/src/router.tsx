import { createRootRoute, createRoute, createRouter, lazyRouteComponent } from "@tanstack/react-router";
import { ActionPage } from "./actions/ActionPage.tsx";
import { ActionsPage } from "./actions/ActionsPage.tsx";
import { parseActionSearch } from "./actions/search.ts";
import { parseAuditSearch } from "./audit/search.ts";
import { ClusterPage } from "./cluster/ClusterPage.tsx";
import { parseDatastoreSearch } from "./datastore/search.ts";
import { prepareWorker } from "./designer/analysis/startWorker.ts";
import { parseDesignerSearch } from "./designer/search.ts";
import { EventPage } from "./events/EventPage.tsx";
import { EventsPage } from "./events/EventsPage.tsx";
import { parseEventsSearch } from "./events/search.ts";
import { TriggerPage } from "./events/TriggerPage.tsx";
import { TriggersPage } from "./events/TriggersPage.tsx";
import { ExecutionPage } from "./execution/ExecutionPage.tsx";
import { parseRunSearch } from "./execution/search.ts";
import { ExecutionsPage } from "./executions/ExecutionsPage.tsx";
import { parseListAddress } from "./executions/search.ts";
import { App } from "./frame/App.tsx";
import { NotFound } from "./frame/NotFound.tsx";
import { InquiriesPage } from "./inquiries/InquiriesPage.tsx";
import { InquiryPage } from "./inquiries/InquiryPage.tsx";
import { OverviewPage } from "./overview/OverviewPage.tsx";
import { parsePackSearch, parsePacksSearch } from "./packs/search.ts";
import { RerunPage } from "./rerun/RerunPage.tsx";
import { parseRerunSearch } from "./rerun/search.ts";
import { NewRulePage, RulePage } from "./rules/RulePage.tsx";
import { RulesPage } from "./rules/RulesPage.tsx";
import { parseNewRuleSearch, parseRuleSearch, parseRulesSearch } from "./rules/search.ts";
import { SensorPage } from "./sensors/SensorPage.tsx";
import { SensorsPage } from "./sensors/SensorsPage.tsx";
import { WorkflowsPage } from "./workflows/WorkflowsPage.tsx";

const root = createRootRoute({ component: App, notFoundComponent: NotFound });

const home = createRoute({
  getParentRoute: () => root,
  path: "/",
  component: OverviewPage,
});

const executionsRoute = createRoute({
  getParentRoute: () => root,
  path: "/executions",
  validateSearch: parseListAddress,
  component: ExecutionsPage,
});

const executionRoute = createRoute({
  getParentRoute: () => root,
  path: "/executions/$id",
  validateSearch: parseRunSearch,
  component: ExecutionPage,
});

const bulkRoute = createRoute({
  getParentRoute: () => root,
  path: "/executions/bulk/$id",
  component: lazyRouteComponent(() => import("./executions/bulk/BulkPage.tsx"), "BulkPage"),
});

const rerunRoute = createRoute({
  getParentRoute: () => root,
  path: "/executions/$id/rerun",
  validateSearch: parseRerunSearch,
  component: RerunPage,
});

const actionsRoute = createRoute({
  getParentRoute: () => root,
  path: "/actions",
  validateSearch: parseText,
  component: ActionsPage,
});

const actionRoute = createRoute({
  getParentRoute: () => root,
  path: "/actions/$ref",
  validateSearch: parseActionSearch,
  component: ActionPage,
});

const authoringPages = () => import("./authoring/pages.tsx");

const newActionRoute = createRoute({
  getParentRoute: () => root,
  path: "/actions/new",
  component: lazyRouteComponent(authoringPages, "NewActionPage"),
});

const editActionRoute = createRoute({
  getParentRoute: () => root,
  path: "/actions/$ref/edit",
  component: lazyRouteComponent(authoringPages, "EditActionPage"),
});

const inquiriesRoute = createRoute({
  getParentRoute: () => root,
  path: "/inquiries",
  component: InquiriesPage,
});

const inquiryRoute = createRoute({
  getParentRoute: () => root,
  path: "/inquiries/$id",
  component: InquiryPage,
});

const schedulesRoute = createRoute({
  getParentRoute: () => root,
  path: "/schedules",
  validateSearch: (search: Record<string, unknown>): { q?: string; state?: string } => ({
    ...parseText(search),
    ...(search.state ? { state: String(search.state) } : {}),
  }),
  component: lazyRouteComponent(() => import("./schedules/SchedulesPage.tsx"), "SchedulesPage"),
});

const rulesRoute = createRoute({
  getParentRoute: () => root,
  path: "/rules",
  validateSearch: parseRulesSearch,
  component: RulesPage,
});

const newRuleRoute = createRoute({
  getParentRoute: () => root,
  path: "/rules/new",
  validateSearch: parseNewRuleSearch,
  component: NewRulePage,
});

const ruleRoute = createRoute({
  getParentRoute: () => root,
  path: "/rules/$ref",
  validateSearch: parseRuleSearch,
  component: RulePage,
});

const eventsRoute = createRoute({
  getParentRoute: () => root,
  path: "/events",
  validateSearch: parseEventsSearch,
  component: EventsPage,
});

const eventRoute = createRoute({
  getParentRoute: () => root,
  path: "/events/$id",
  component: EventPage,
});

const triggersRoute = createRoute({
  getParentRoute: () => root,
  path: "/triggers",
  validateSearch: parseText,
  component: TriggersPage,
});

const triggerRoute = createRoute({
  getParentRoute: () => root,
  path: "/triggers/$ref",
  component: TriggerPage,
});

const webhooksRoute = createRoute({
  getParentRoute: () => root,
  path: "/webhooks",
  validateSearch: parseText,
  component: lazyRouteComponent(() => import("./webhooks/WebhooksPage.tsx"), "WebhooksPage"),
});

const packPages = () => import("./packs/pages.ts");

const packsRoute = createRoute({
  getParentRoute: () => root,
  path: "/packs",
  validateSearch: parsePacksSearch,
  component: lazyRouteComponent(packPages, "PacksPage"),
});

const installationRoute = createRoute({
  getParentRoute: () => root,
  path: "/packs/installation/$id",
  component: lazyRouteComponent(packPages, "InstallationPage"),
});

const packRoute = createRoute({
  getParentRoute: () => root,
  path: "/packs/$ref",
  validateSearch: parsePackSearch,
  component: lazyRouteComponent(packPages, "PackPage"),
});

const datastoreRoute = createRoute({
  getParentRoute: () => root,
  path: "/datastore",
  validateSearch: parseDatastoreSearch,
  component: lazyRouteComponent(() => import("./datastore/DatastorePage.tsx"), "DatastorePage"),
});

const policyPages = () => import("./policies/pages.ts");

const policiesRoute = createRoute({
  getParentRoute: () => root,
  path: "/policies",
  validateSearch: parseText,
  component: lazyRouteComponent(policyPages, "PoliciesPage"),
});

const newPolicyRoute = createRoute({
  getParentRoute: () => root,
  path: "/policies/new",
  validateSearch: ({ action }: Record<string, unknown>): { action?: string } =>
    action ? { action: String(action) } : {},
  component: lazyRouteComponent(policyPages, "NewPolicyPage"),
});

const policyRoute = createRoute({
  getParentRoute: () => root,
  path: "/policies/$ref",
  component: lazyRouteComponent(policyPages, "PolicyPage"),
});

const sensorsRoute = createRoute({
  getParentRoute: () => root,
  path: "/sensors",
  validateSearch: parseText,
  component: SensorsPage,
});

const sensorRoute = createRoute({
  getParentRoute: () => root,
  path: "/sensors/$ref",
  component: SensorPage,
});

const clusterRoute = createRoute({
  getParentRoute: () => root,
  path: "/cluster",
  component: ClusterPage,
});

const hostPages = () => import("./hosts/pages.ts");

const hostsRoute = createRoute({
  getParentRoute: () => root,
  path: "/hosts",
  validateSearch: parseText,
  component: lazyRouteComponent(hostPages, "HostsPage"),
});

const hostRoute = createRoute({
  getParentRoute: () => root,
  path: "/hosts/$name",
  component: lazyRouteComponent(hostPages, "HostPage"),
});

const sshKeysRoute = createRoute({
  getParentRoute: () => root,
  path: "/ssh-keys",
  component: lazyRouteComponent(hostPages, "SshKeysPage"),
});

const accessPages = () => import("./access/pages.ts");

const accessRoute = createRoute({
  getParentRoute: () => root,
  path: "/access",
  component: lazyRouteComponent(accessPages, "AccessPage"),
});

const usersRoute = createRoute({
  getParentRoute: () => root,
  path: "/access/users",
  validateSearch: parseText,
  component: lazyRouteComponent(accessPages, "UsersPage"),
});

const userRoute = createRoute({
  getParentRoute: () => root,
  path: "/access/users/$name",
  component: lazyRouteComponent(accessPages, "UserPage"),
});

const rolesRoute = createRoute({
  getParentRoute: () => root,
  path: "/access/roles",
  validateSearch: parseText,
  component: lazyRouteComponent(accessPages, "RolesPage"),
});

const teamsRoute = createRoute({
  getParentRoute: () => root,
  path: "/access/teams",
  validateSearch: parseText,
  component: lazyRouteComponent(accessPages, "TeamsPage"),
});

const keysRoute = createRoute({
  getParentRoute: () => root,
  path: "/access/keys",
  // `add` shows the form for a new key.
  validateSearch: ({ user, add }: Record<string, unknown>): { user?: string; add?: "yes" } => ({
    ...(user ? { user: String(user) } : {}),
    ...(add === "yes" ? { add } : {}),
  }),
  component: lazyRouteComponent(accessPages, "KeysPage"),
});

const definitionsRoute = createRoute({
  getParentRoute: () => root,
  path: "/access/definitions",
  component: lazyRouteComponent(accessPages, "DefinitionsPage"),
});

const auditRoute = createRoute({
  getParentRoute: () => root,
  path: "/audit",
  validateSearch: parseAuditSearch,
  component: lazyRouteComponent(() => import("./audit/AuditPage.tsx"), "AuditPage"),
});

/** Reads what is searched for. */
function parseText({ q }: Record<string, unknown>): { q?: string } {
  return q ? { q: String(q) } : {};
}

const workflowsRoute = createRoute({
  getParentRoute: () => root,
  path: "/workflows",
  validateSearch: (search: Record<string, unknown>): { q?: string } =>
    search.q ? { q: String(search.q) } : {},
  component: WorkflowsPage,
});

const designerRoute = createRoute({
  getParentRoute: () => root,
  path: "/workflows/$ref",
  validateSearch: parseDesignerSearch,
  // The editor is as large as all other pages together.
  component: lazyRouteComponent(() => {
    prepareWorker();
    return import("./designer/DesignerPage.tsx");
  }, "DesignerPage"),
});

/** Reads a query as plain texts: `?status=failed,timeout&since=6h`. */
function parseSearch(text: string): Record<string, string> {
  return Object.fromEntries(new URLSearchParams(text));
}

/** Writes a query that people can read and change. */
function stringifySearch(search: Record<string, unknown>): string {
  const parts = Object.entries(search)
    .filter(([, value]) => value !== undefined && value !== "")
    .map(([name, value]) => {
      const text = encodeURIComponent(String(value)).replace(/%2C/g, ",").replace(/%3A/g, ":");
      return `${name}=${text}`;
    });
  return parts.length > 0 ? `?${parts.join("&")}` : "";
}

export function createAppRouter() {
  return createRouter({
    routeTree: root.addChildren([
      home,
      executionsRoute,
      executionRoute,
      bulkRoute,
      rerunRoute,
      actionsRoute,
      actionRoute,
      newActionRoute,
      editActionRoute,
      inquiriesRoute,
      inquiryRoute,
      schedulesRoute,
      rulesRoute,
      newRuleRoute,
      ruleRoute,
      eventsRoute,
      eventRoute,
      triggersRoute,
      triggerRoute,
      webhooksRoute,
      packsRoute,
      installationRoute,
      packRoute,
      datastoreRoute,
      policiesRoute,
      newPolicyRoute,
      policyRoute,
      sensorsRoute,
      sensorRoute,
      clusterRoute,
      hostsRoute,
      hostRoute,
      sshKeysRoute,
      accessRoute,
      usersRoute,
      userRoute,
      rolesRoute,
      teamsRoute,
      keysRoute,
      definitionsRoute,
      auditRoute,
      workflowsRoute,
      designerRoute,
    ]),
    parseSearch,
    stringifySearch,
    defaultPreload: "intent",
    scrollRestoration: true,
  });
}

declare module "@tanstack/react-router" {
  interface Register {
    router: ReturnType<typeof createAppRouter>;
  }
}
