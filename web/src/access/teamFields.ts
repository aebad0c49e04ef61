import type { Schema } from "../api/schemas.ts";
import type { Team } from "../api/teams.ts";
import { fieldsOf } from "../form/fields.ts";

const list = (title: string, description: string): Schema => ({
  type: "array",
  items: { type: "string" },
  title,
  description,
});

const SCHEMAS: Record<keyof Team, Schema> = {
  name: { title: "Name", required: true },
  description: { title: "Description" },
  maintainers: list("Maintainers", "Deploy, configure and edit. Usernames or group:NAME."),
  operators: list("Operators", "Run, approve, mute and cancel."),
  viewers: list("Viewers", "Read only."),
  packs: list("Packs", "They don't have to be installed yet."),
  keys: list("Datastore keys", "Names or prefixes, such as db.*."),
  webhooks: list("Webhooks", "URLs or prefixes, such as db/*."),
  pools: list("Pools", "Pools that the team may use."),
  hosts: list("Hosts", "Registered hosts that its actions may use, such as group:web or host:db1."),
  uses: list("Uses", "Actions of packs without a team, such as core.http or slack.*."),
  offers: list(
    "Offers",
    'An action and the teams that may run it, such as "db.restore: web, shop" or "db.status: *".',
  ),
  os_user: { title: "Operating-system user", description: "Runs the team's code." },
};

export const TEAM_FIELDS = fieldsOf(
  Object.fromEntries(
    Object.entries(SCHEMAS).map(([name, schema], position) => [name, { ...schema, position }]),
  ),
  Object.keys(SCHEMAS),
);

/** Returns a team as the values of its form, where each offer is a line. */
export function valuesOf(team: Team): Record<string, unknown> {
  return {
    ...team,
    offers: Object.entries(team.offers ?? {}).map(([action, teams]) => `${action}: ${teams.join(", ")}`),
  };
}

/** The inverse of `valuesOf`. */
export function teamOf(values: Record<string, unknown>): Record<string, unknown> {
  const offers = new Map<string, string[]>();
  for (const line of [values.offers ?? []].flat()) {
    const [action = "", ...teams] = String(line)
      .split(/[:,\s]+/)
      .filter(Boolean);
    offers.set(action, [...(offers.get(action) ?? []), ...teams]);
  }
  return { ...values, offers: Object.fromEntries(offers) };
}
