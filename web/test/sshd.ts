/** Debian's sshd: three hosts and their jump host. */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { expect, vi } from "vitest";
import { TIMEOUT } from "./api.ts";

export const USER = userInfo().username;

function generateKey(file: string): void {
  rmSync(file, { force: true });
  execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", file]);
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}

export class Sshd {
  readonly directory = mkdtempSync(join(tmpdir(), "squall-sshd-"));
  port = 0;
  log = "";
  private process?: ChildProcess;

  /** Starts it with a new host key, as after an installation. Returns the key's fingerprint. */
  async install(): Promise<string> {
    await this.stop();
    this.port ||= await freePort();
    const hostKey = join(this.directory, "host");
    generateKey(hostKey);
    if (userInfo().uid === 0) mkdirSync("/run/sshd", { recursive: true, mode: 0o755 });
    const settings = [
      `ListenAddress 127.0.0.1:${this.port}`,
      `HostKey ${hostKey}`,
      `AuthorizedKeysFile ${this.directory}/authorized`,
      `SetEnv HOME=${this.directory}`,
      "PidFile none",
      "StrictModes no",
      "PasswordAuthentication no",
      "LogLevel VERBOSE",
    ];
    this.log = "";
    this.process = spawn("/usr/sbin/sshd", ["-De", "-f", "/dev/null", ...settings.map(line => `-o${line}`)]);
    this.process.stderr?.on("data", text => {
      this.log += text;
    });
    await vi.waitFor(() => expect(this.log).toContain("Server listening"), TIMEOUT);
    return String(execFileSync("ssh-keygen", ["-lf", `${hostKey}.pub`])).split(" ")[1] ?? "";
  }

  authorize(publicKey: string): void {
    appendFileSync(join(this.directory, "authorized"), `${publicKey}\n`);
  }

  async stop(): Promise<void> {
    if (this.process?.kill()) await once(this.process, "exit");
  }
}

export class Fleet {
  readonly gate = new Sshd();
  readonly hosts = { web1: new Sshd(), web2: new Sshd(), web3: new Sshd() };

  /** Returns the settings of a node that reaches `*.internal` through the jump host. */
  async start(): Promise<Record<string, string>> {
    for (const sshd of [this.gate, ...Object.values(this.hosts)]) await sshd.install();
    const at = (name: string): string => join(this.gate.directory, name);
    generateKey(at("key"));
    this.gate.authorize(readFileSync(at("key.pub"), "utf8"));
    writeFileSync(
      at("ssh_config"),
      `Host gate\n Port ${this.gate.port}\n IdentityFile ${at("key")}\nHost *.internal\n ProxyJump gate\nHost *\n HostName 127.0.0.1\n`,
    );
    return { SQUALL_SSH__CONFIG_FILE: at("ssh_config"), SQUALL_SSH__KNOWN_HOSTS: at("known_hosts") };
  }

  async remove(): Promise<void> {
    for (const sshd of [this.gate, ...Object.values(this.hosts)]) {
      await sshd.stop();
      rmSync(sshd.directory, { recursive: true, force: true });
    }
  }
}
