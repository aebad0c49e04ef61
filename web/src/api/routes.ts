/** The operations of the API as types, and their addresses. */
import type { paths } from "./generated.ts";

type Method = "GET" | "POST" | "PUT" | "DELETE";

/** An operation, such as `GET /api/v1/rules/{ref}`. */
export type Route = {
  [P in keyof paths]: {
    [M in Method]: paths[P][Lowercase<M>] extends object ? `${M} ${P}` : never;
  }[Method];
}[keyof paths];

type Operation<R> = R extends `${infer M extends Method} ${infer P extends keyof paths}`
  ? paths[P][Lowercase<M>]
  : never;

export type Query<R extends Route> =
  Operation<R> extends { parameters: { query?: infer Q } } ? NonNullable<Q> : never;

/** The body of a request. Operations without one accept an empty object. */
export type Body<R extends Route> =
  Operation<R> extends { requestBody?: never }
    ? Record<string, never>
    : Operation<R> extends { requestBody?: { content: infer C } }
      ? C[keyof C]
      : never;

type Success<R> = Operation<R> extends { responses: infer All } ? All[keyof All] : never;

/** The JSON of a successful response; `undefined` if it has none. */
export type Result<R extends Route> =
  Success<R> extends { content: { "application/json": infer T } } ? T : undefined;

/** The operations that respond with a file. */
export type FileRoute = {
  [R in Route]: Success<R> extends { content: { "*/*": unknown } } ? R : never;
}[Route];

/** The operations that respond with a page of a list. */
export type ListRoute = {
  [R in Route]: [Query<R>] extends [never]
    ? never
    : [Required<Query<R>>, Result<R>] extends [{ limit: number; offset: number }, unknown[]]
      ? R
      : never;
}[Route];

/** The parameters of an operation's path and query. */
export type Target<R extends Route> = { query?: Query<R> } & (Operation<R> extends {
  parameters: { path: infer P };
}
  ? { path: P }
  : { path?: never });

/** The arguments that follow a route: the options may be left out if none of them is required. */
export type Arguments<Options> =
  Record<never, never> extends Options ? [options?: Options] : [options: Options];

/** `Target` of any operation. */
export interface AnyTarget {
  path?: Record<string, string>;
  query?: Record<string, string | number | boolean | string[] | undefined>;
}

/** Returns the method and the address of a request. */
export function locate(route: string, { path = {}, query = {} }: AnyTarget): { method: string; url: string } {
  const [method = "", pattern = ""] = route.split(" ");
  const url = pattern.replace(/\{(\w+)\}/g, (_, name: string) => {
    const value = encodeURIComponent(path[name] ?? "");
    // The path of a file is the only parameter that has several segments.
    return name === "path" ? value.replaceAll("%2F", "/") : value;
  });
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    // A list becomes its values with commas between them.
    if (value !== undefined) search.set(name, String(value));
  }
  return { method, url: search.size > 0 ? `${url}?${search}` : url };
}

/** Returns the address of an operation, for links, streams and commands. */
export function address<R extends Route>(route: R, ...target: Arguments<Target<R>>): string;
export function address(route: string, target: AnyTarget = {}): string {
  return locate(route, target).url;
}
