import { type QueryClient, queryOptions } from "@tanstack/react-query";
import {
  hasRoles,
  listAssignments,
  listPermissions,
  listRoles,
  listSessions,
  listUsers,
} from "../api/access.ts";
import { listApiKeys } from "../api/apiKeys.ts";
import { listTeams } from "../api/teams.ts";

export const usersQuery = queryOptions({
  queryKey: ["users"],
  queryFn: ({ signal }) => listUsers(signal),
});

/** Whether roles decide what users may do. */
export const hasRolesQuery = queryOptions({
  queryKey: ["has roles"],
  queryFn: ({ signal }) => hasRoles(signal),
});

/** Reloads everything that shows the roles of users. */
export async function refreshAssignments(client: QueryClient): Promise<void> {
  await Promise.all(
    ["shares", "role assignments", "users"].map(key => client.invalidateQueries({ queryKey: [key] })),
  );
}

export const assignmentsQuery = (user?: string) =>
  queryOptions({
    queryKey: ["role assignments", user],
    queryFn: ({ signal }) => listAssignments(user === undefined ? {} : { user }, signal),
  });

export const rolesQuery = queryOptions({
  queryKey: ["roles"],
  queryFn: ({ signal }) => listRoles(signal),
});

export const permissionsQuery = queryOptions({
  queryKey: ["permission types"],
  queryFn: ({ signal }) => listPermissions(signal),
  staleTime: Number.POSITIVE_INFINITY,
});

export const sessionsQuery = (user: string) =>
  queryOptions({ queryKey: ["sessions", user], queryFn: ({ signal }) => listSessions(user, signal) });

export const apiKeysQuery = (user?: string) =>
  queryOptions({ queryKey: ["api keys", user], queryFn: ({ signal }) => listApiKeys(user, signal) });

export const teamsQuery = queryOptions({ queryKey: ["teams"], queryFn: ({ signal }) => listTeams(signal) });
