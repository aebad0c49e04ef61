/** Routes, which send notifications. */
import type { Route, RouteCoverage } from "./generated.ts";
import { OlderNodeError, request } from "./request.ts";

export type { Route };

export function listRoutes(signal?: AbortSignal): Promise<Route[]> {
  return request("GET /api/v1/routes", { signal });
}

/** A route, with the way in which it treats one action. */
export type ComparedRoute = Route & { coverage: RouteCoverage };

export async function compareRoutes(action: string, signal?: AbortSignal): Promise<ComparedRoute[]> {
  const routes = await request("GET /api/v1/routes", { query: { coverage_of: action }, signal });
  return routes.map(({ coverage, ...route }) => {
    if (!coverage) throw new OlderNodeError();
    return { ...route, coverage };
  });
}

/** Sends a sample, and throws with the reason if it wasn't delivered. */
export async function testRoute(ref: string): Promise<void> {
  const { error } = await request("POST /api/v1/routes/{ref}/test", { path: { ref } });
  if (error) throw new Error(error);
}
