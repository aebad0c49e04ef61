import {
  type ClusterNode,
  type ClusterStatus,
  lacksMajority,
  type Redundancy,
  type Work,
} from "../api/cluster.ts";
import type { Health } from "../api/health.ts";
import { isStalled, type Pool } from "../api/pools.ts";
import { duration } from "../time/format.ts";
import { acceptsWork } from "./nodeStatus.ts";

/** Something that is wrong, with what helps. */
export interface Problem {
  title: string;
  help: string;
  /** Executions were lost with a node. */
  hasAbandoned?: boolean;
  /** Ids of the executions that cause it. */
  executions?: string[];
  /** Work is unaffected. */
  isWarning?: boolean;
}

export interface Findings {
  /** Of the node that answers, which tells even while the API doesn't work. */
  health: Health | undefined;
  /** The request for the health has failed, so everything else is old. */
  isUnreachable?: boolean;
  status: ClusterStatus | undefined;
  nodes: ClusterNode[] | undefined;
  work: Work | null | undefined;
  pools?: Pool[];
  redundancy?: Redundancy | null;
}

/** Most log entries that a healthy node lacks. */
const MAX_LAG = 1000;
/** Longest time that an execution waits for a runner in a healthy cluster. */
const MAX_WAIT = 5 * 60_000;
/** Nodes tell at least once a minute how they are. */
const MAX_SILENCE = 3 * 60_000;

/** What a missing dependency means, by its name. */
const DEPENDENCIES: Record<string, [title: string, help: string]> = {
  store: [
    "The database is unavailable",
    "The API rejects requests until the database recovers. Start it or free up disk space. Work then resumes automatically.",
  ],
  bus: [
    "The message broker is unavailable",
    "Nodes keep accepting work, and each runs what it accepts. Start the broker.",
  ],
  workflow: [
    "The workflow database is unavailable",
    "Workflows are on hold; other work is unaffected. Start the database, and they resume within seconds.",
  ],
  coordinator: [
    "The concurrency coordinator is unavailable",
    "Executions with concurrency policies are on hold; other work is unaffected. Start the coordinator.",
  ],
  raft: [
    "A node is disconnected from the cluster",
    "Other nodes have taken over its duties and sensors. Check its network and disk space. It rejoins automatically.",
  ],
  node: ["A node is shutting down", "Other nodes are taking over its work."],
};

const UNREACHABLE: Problem = {
  title: "No node is reachable",
  help: "The nodes are down, or the load balancer has taken all of them out of rotation. Check a node directly: curl http://NODE:8080/healthz/ready",
};

/** Returns everything that is wrong, what matters most first. */
export function diagnose(
  { health, isUnreachable, status, nodes = [], work, pools = [], redundancy }: Findings,
  now: number,
): Problem[] {
  if (isUnreachable) return [UNREACHABLE];
  // What the node says about the others is old then, and its missing session follows from this.
  if (status && lacksMajority(status)) {
    const servers = health?.dependencies.filter(({ name }) => !["raft", "coordinator"].includes(name)) ?? [];
    return [noMajority(status), ...missingDependencies(servers, status.node, [])];
  }
  const stalled = pools.filter(isStalled);
  return [
    ...missingDependencies(health?.dependencies ?? [], status?.node, nodes),
    ...(status ? groupProblems(status) : []),
    ...nodes.flatMap(node => nodeProblems(node, now)),
    ...(redundancy ? redundancyProblems(redundancy) : []),
    ...warnings(status?.node ?? "this node", health?.dependencies),
    ...nodes
      .filter(node => node.is_up && node.name !== status?.node)
      .flatMap(node => warnings(node.name, node.state?.dependencies)),
    ...cordonProblems(nodes),
    ...(stalled.length > 0 ? stalled.map(stalledPool) : workProblems(work, now)),
  ];
}

function missingDependencies(
  ownDependencies: Health["dependencies"],
  own: string | undefined,
  nodes: ClusterNode[],
): Problem[] {
  // The same server is usually missing on several nodes.
  const missing = new Map<string, { on: Set<string>; detail: string }>();
  const add = (node: string, dependencies: Health["dependencies"]): void => {
    for (const { name, ready, detail } of dependencies) {
      if (ready) continue;
      const known = missing.get(name) ?? { on: new Set(), detail };
      missing.set(name, { on: known.on.add(node), detail: known.detail });
    }
  };
  add(own ?? "this node", ownDependencies);
  for (const node of nodes)
    if (node.is_up && node.name !== own) add(node.name, node.state?.dependencies ?? []);
  return [...missing].map(([name, { on, detail }]) => {
    const [title, help] = DEPENDENCIES[name] ?? [`${name} is unavailable`, ""];
    return { title: `${title} (${[...on].join(", ")}: ${detail})`, help };
  });
}

function warnings(node: string, dependencies: Health["dependencies"] = []): Problem[] {
  return dependencies.flatMap(({ warning }) =>
    warning
      ? [
          {
            title: `${warning.title} on ${node}`,
            help: warning.text,
            executions: warning.executions,
            isWarning: true,
          },
        ]
      : [],
  );
}

function noMajority({ node, members, trouble }: ClusterStatus): Problem {
  const silent = members.filter(member => !member.reachable).map(member => member.name);
  const contact = silent.length > 0 ? `It can't reach ${silent.join(", ")}. ` : "";
  return {
    title: `${node} has lost quorum${trouble ? `: ${trouble}` : ""}`,
    help: `${contact}Timers, sensors and the recovery of lost work stop while a majority of nodes is down. Start those nodes or, if they are running, check the network.`,
  };
}

function groupProblems(status: ClusterStatus): Problem[] {
  const problems: Problem[] = [];
  const free = status.duties.filter(({ holder }) => holder === null).map(({ duty }) => duty);
  if (free.length > 0) {
    problems.push({
      title: `Unassigned duties: ${free.join(", ")}`,
      help: "Start a node with the required role.",
    });
  }
  const idle = status.partitions.filter(({ node }) => node === null).map(({ sensor }) => sensor);
  if (idle.length > 0) {
    problems.push({
      title: `${idle.length === 1 ? `Sensor ${idle[0]} is` : `${idle.length} sensors are`} not assigned to a node`,
      help: "Start a node that runs sensors and serves the sensor's pool.",
    });
  }
  if (status.trouble) {
    problems.push({ title: `${status.node} reports a problem: ${status.trouble}`, help: "" });
  }
  return problems;
}

function nodeProblems(node: ClusterNode, now: number): Problem[] {
  const { name, lag, state } = node;
  if (!node.is_up) {
    return [
      {
        title: `${name} is down`,
        help: "Other nodes have taken over its duties and sensors. Restart it, or remove it if it is permanently gone.",
        hasAbandoned: true,
      },
    ];
  }
  const problems: Problem[] = [];
  if (lag !== null && lag > MAX_LAG) {
    problems.push({
      title: `${name} is ${lag.toLocaleString("en")} log entries behind`,
      help: "It should catch up automatically. If it doesn't, its disk or network is too slow.",
    });
  }
  const silence = state ? now - Date.parse(state.reported_at) : 0;
  if (silence > MAX_SILENCE) {
    problems.push({
      title: `${name} hasn't reported its status for ${duration(silence)}`,
      help: "Check its log. It may be unable to reach the database.",
    });
  }
  return problems;
}

function redundancyProblems({ state, summary, components }: Redundancy): Problem[] {
  const damaged = components.filter(
    one => one.state === "lost" || one.members.some(({ problem }) => problem),
  );
  if (damaged.length === 0) return [];
  const names = damaged.map(({ title, members }) => {
    const unhealthy = members.filter(({ problem }) => problem).map(({ name }) => name);
    return unhealthy.length > 0 ? `${title} (${unhealthy.join(", ")})` : title;
  });
  return [
    {
      title: state === "lost" ? summary : "Some members are unhealthy",
      help: `Affected: ${names.join(", ")}. The Cluster page lists the next steps under Redundancy.`,
      isWarning: true,
    },
  ];
}

function cordonProblems(nodes: ClusterNode[]): Problem[] {
  const names = nodes.filter(node => node.cordon).map(node => node.name);
  if (names.length === 0) return [];
  const title = `${names.join(", ")} ${names.length === 1 ? "is" : "are"} cordoned`;
  return nodes.some(acceptsWork)
    ? [
        {
          title,
          help: "Other nodes in the same pools run new executions. Uncordon when maintenance is complete.",
          isWarning: true,
        },
      ]
    : [{ title, help: "No node accepts new executions. They wait until you uncordon one." }];
}

function stalledPool({ name, waiting }: Pool): Problem {
  const queued = waiting === 1 ? "1 execution is" : `${waiting.toLocaleString("en")} executions are`;
  return {
    title: `Pool ${name} has no runners`,
    help: `${queued} queued. Start or uncordon a node that has "${name}" in runners.pools.`,
  };
}

function workProblems(work: Work | null | undefined, now: number): Problem[] {
  const oldest = work?.oldest;
  // Delayed ones wait for a policy or their time.
  if (!oldest || oldest.status === "delayed") return [];
  const wait = now - Date.parse(oldest.start_timestamp);
  if (wait <= MAX_WAIT) return [];
  return [
    {
      title: `${oldest.action} has been waiting for a runner for ${duration(wait)}`,
      help: "Add nodes that run actions, or increase runners.max_concurrent.",
    },
  ];
}
