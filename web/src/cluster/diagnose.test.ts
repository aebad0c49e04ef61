import { describe, expect, it } from "vitest";
import type { ClusterNode, ClusterStatus } from "../api/cluster.ts";
import { diagnose, type Findings } from "./diagnose.ts";

const NOW = Date.parse("2026-12-24T12:00:00Z");

const status: ClusterStatus = {
  leader: "n1",
  node: "n1",
  members: [],
  sessions: [],
  duties: [{ duty: "timers", epoch: 1, holder: "n1", handing_to: null }],
  partitions: [{ sensor: "linux.FileWatchSensor", epoch: 1, node: "n2", moves: false }],
  trouble: null,
};

function node(name: string, change: Partial<ClusterNode> = {}): ClusterNode {
  return {
    name,
    address: null,
    is_leader: name === "n1",
    is_voter: true,
    lag: 0,
    is_up: true,
    is_draining: false,
    cordon: null,
    roles: [],
    state: {
      version: "1.0.0",
      running: 0,
      slots: 60,
      cordoned_at: null,
      dependencies: [],
      reported_at: new Date(NOW).toISOString(),
    },
    ...change,
  };
}

function titles(change: Partial<Findings>): string[] {
  const healthy: Findings = {
    health: { ready: true, dependencies: [{ name: "store", ready: true, detail: "ok" }] },
    status,
    nodes: [node("n1"), node("n2")],
    work: null,
  };
  return diagnose({ ...healthy, ...change }, NOW).map(problem => problem.title);
}

const missing = (name: string) => [{ name, ready: false, detail: "refused" }];

const NO_MAJORITY = "n1 has lost quorum";

/** Returns three voters, of which the node that answers reaches these. */
const reaching = (...names: string[]): ClusterStatus["members"] =>
  ["n1", "n2", "n3"].map(name => ({
    name,
    address: null,
    id: name,
    voter: true,
    last_contact_ms: null,
    reads: { command: 1, snapshot: 1, wire: 1 },
    lag: 0,
    reachable: names.includes(name),
  }));

describe("the diagnosis", () => {
  it("finds nothing in a healthy cluster", () => {
    expect(titles({})).toEqual([]);
    expect(titles({ status: { ...status, members: reaching("n1", "n2") } })).toEqual([]);
  });

  it("works without the API", () => {
    const health = { ready: false, dependencies: missing("store") };
    expect(titles({ health, status: undefined, nodes: undefined, work: undefined })).toEqual([
      "The database is unavailable (this node: refused)",
    ]);
  });

  it("says that work is still accepted while the broker is down", () => {
    const health = { ready: false, dependencies: missing("bus") };
    const [problem] = diagnose({ health, status, nodes: [], work: null }, NOW);
    expect(problem?.help).toMatch(/^Nodes keep accepting work/);
  });

  it("names a server once that several nodes miss", () => {
    const state = { ...node("n2").state, dependencies: missing("workflow") } as ClusterNode["state"];
    const health = { ready: false, dependencies: missing("workflow") };
    expect(titles({ health, nodes: [node("n1"), node("n2", { state })] })).toEqual([
      "The workflow database is unavailable (n1, n2: refused)",
    ]);
  });

  it.each<[string, Partial<Findings>, string]>([
    ["a node that is down", { nodes: [node("n2", { is_up: false })] }, "n2 is down"],
    ["no leader", { status: { ...status, leader: null } }, NO_MAJORITY],
    ["a leader that is left alone", { status: { ...status, members: reaching("n1") } }, NO_MAJORITY],
    [
      "a leader that is gone",
      { status: { ...status, leader: "n2", members: reaching("n1", "n3") } },
      NO_MAJORITY,
    ],
    [
      "a duty that nobody does",
      { status: { ...status, duties: [{ duty: "timers", epoch: 1, holder: null, handing_to: null }] } },
      "Unassigned duties: timers",
    ],
    [
      "a sensor without a node",
      { status: { ...status, partitions: [{ sensor: "a.B", epoch: 1, node: null, moves: false }] } },
      "Sensor a.B is not assigned to a node",
    ],
    ["a node that is behind", { nodes: [node("n2", { lag: 5000 })] }, "n2 is 5,000 log entries behind"],
    [
      "too few runners",
      {
        work: {
          counts: {},
          oldest: {
            id: "1",
            action: "core.local",
            status: "requested",
            start_timestamp: "2026-12-24T11:50:00Z",
          },
        },
      },
      "core.local has been waiting for a runner for 10 min",
    ],
  ])("finds %s", (_, change, title) => {
    expect(titles(change)).toEqual([title]);
  });

  it("finds a node that has fallen silent", () => {
    const state = { ...node("n2").state, reported_at: "2026-12-24T11:55:00Z" } as ClusterNode["state"];
    expect(titles({ nodes: [node("n2", { state })] })).toEqual(["n2 hasn't reported its status for 5 min"]);
  });
});

it("reports a pool without runners only while executions wait for it", () => {
  const pool = { name: "gpu", uid: "pool:gpu", runners: [], sensor_nodes: [], waiting: 2, running: 0 };
  expect(titles({ pools: [pool] })).toEqual(["Pool gpu has no runners"]);
  expect(titles({ pools: [{ ...pool, waiting: 0 }] })).toEqual([]);
  expect(titles({ pools: [{ ...pool, runners: ["n2"] }] })).toEqual([]);
});
