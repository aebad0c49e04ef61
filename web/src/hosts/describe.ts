import type { Host } from "../api/hosts.ts";

/** Returns `[user@]address[:port]`. */
export function loginOf({ name, address, port, user }: Host): string {
  const machine = port && address?.includes(":") ? `[${address}]` : (address ?? name);
  return `${user ? `${user}@` : ""}${machine}${port ? `:${port}` : ""}`;
}

export function stateOf({ maintenance, rejected_key }: Host): string {
  if (maintenance) return `In maintenance: ${maintenance.reason}`;
  return rejected_key ? "Host key rejected" : "In service";
}
