/** A rollout with a rollback, on 20 hosts that share the servers of a `Fleet`. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Api, call, run } from "./api.ts";
import { Fleet, Sshd, USER } from "./sshd.ts";

export const HOSTS = Array.from({ length: 20 }, (_, at) => `web${String(at + 1).padStart(2, "0")}`);
export const SICK_HOST = "web08";
export const DOWN_HOST = "web10";
export const SICKNESS = "health: 503, cannot reach the database";

/** Each host keeps its release in a file of `directory`. */
function workflow(directory: string): object {
  const step = (name: string, run: string, env = {}) => ({
    name,
    host: "{{ item }}",
    env: { DIR: `${directory}/{{ item | host_name }}`, ...env },
    run,
  });
  const install = `while [ -e "$DIR/hold" ]; do sleep 0.1; done
echo "$RELEASE" >"$DIR/release"
echo "installed $RELEASE"`;
  return {
    name: "roll_out",
    parameters: {
      hosts: { type: "array", format: "host", default: ["group:web"] },
      release: { type: "string", required: true },
    },
    steps: [
      {
        name: "patch",
        for_each: "{{ hosts }}",
        batch: [1, "25%"],
        steps: [
          step("install", install, { RELEASE: "{{ release }}" }),
          step("check", `if [ -e "$DIR/sick" ]; then echo "${SICKNESS}" >&2; exit 22; fi; echo healthy`),
        ],
      },
    ],
    on_failure: [
      {
        ...step("roll_back", 'echo v1 >"$DIR/release"; echo "back on v1"'),
        for_each: "{{ steps.patch.succeeded + steps.patch.failed }}",
        batch: "100%",
      },
    ],
  };
}

/** The hosts of `ops.roll_out`. At first, one fails its check and one is down. */
export class Rollout {
  private readonly fleet = new Fleet();
  private readonly down = new Sshd();

  /** Writes the pack into a node's data directory, and returns the node's settings. */
  async prepare(data: string): Promise<Record<string, string>> {
    for (const host of HOSTS) {
      mkdirSync(this.file(host, ""));
      writeFileSync(this.file(host, "release"), "v1\n");
    }
    writeFileSync(this.file(SICK_HOST, "sick"), "");
    mkdirSync(join(data, "packs/ops/actions"), { recursive: true });
    const manifest = { name: "ops", description: "Rollouts", version: "1.0.0", author: "Ops", edition: 2 };
    writeFileSync(join(data, "packs/ops/pack.yaml"), JSON.stringify(manifest));
    writeFileSync(
      join(data, "packs/ops/actions/roll_out.yaml"),
      JSON.stringify(workflow(this.down.directory)),
    );
    await this.down.install();
    const settings = await this.fleet.start();
    await this.down.stop();
    return { ...settings, SQUALL_SYSTEM__USER_REQUIRED: "false" };
  }

  async register(api: Api): Promise<void> {
    const key = await call<{ public_key: string }>(api, "POST", "/ssh_keys", { name: "web" });
    const servers = Object.values(this.fleet.hosts);
    for (const sshd of [...servers, this.down]) sshd.authorize(key.public_key);
    for (const [at, name] of HOSTS.entries()) {
      const port = name === DOWN_HOST ? this.down.port : servers[at % servers.length]?.port;
      await call(api, "PUT", `/hosts/${name}`, {
        address: name,
        port,
        user: USER,
        key: "web",
        groups: ["web"],
      });
    }
    await run(api, "packs.load", { packs: ["ops"] });
  }

  async repair(): Promise<void> {
    rmSync(this.file(SICK_HOST, "sick"));
    await this.down.install();
  }

  /** Keeps the installation on a host running until the returned function is called. */
  hold(host: string): () => void {
    writeFileSync(this.file(host, "hold"), "");
    return () => rmSync(this.file(host, "hold"));
  }

  releaseOf(host: string): string {
    return readFileSync(this.file(host, "release"), "utf8").trim();
  }

  async remove(): Promise<void> {
    await this.fleet.remove();
    await this.down.stop();
    rmSync(this.down.directory, { recursive: true, force: true });
  }

  private file(host: string, name: string): string {
    return join(this.down.directory, host, name);
  }
}
