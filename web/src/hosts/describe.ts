import type { Host, ListedHost, LoginTest } from "../api/hosts.ts";

/** Returns `[user@]address[:port]`. */
export function loginOf({ name, address, port, user }: Host): string {
  const machine = port && address?.includes(":") ? `[${address}]` : (address ?? name);
  return `${user ? `${user}@` : ""}${machine}${port ? `:${port}` : ""}`;
}

/** Returns whatever keeps runs from the host, or may. It is empty for a host that is in service. */
export function troublesOf({ maintenance, has_kept_lock, rejected_key, last_test }: ListedHost): string[] {
  return [
    maintenance && `In maintenance: ${maintenance.reason}`,
    has_kept_lock && "Locked: work may still be running",
    rejected_key && "Host key rejected",
    last_test?.failed_step && "Login test failed",
  ].filter(text => typeof text === "string");
}

export const LOGIN_STEPS: Record<LoginTest["checks"][number]["step"], string> = {
  name: "Name",
  jump_host: "Jump host",
  connection: "Connection",
  host_key: "Host key",
  login: "Login",
  sudo: "sudo",
  node_key: "Node's key",
};
