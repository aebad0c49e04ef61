import { expect, expectTypeOf, it } from "vitest";
import type * as api from "./generated.ts";
import { address, type Body, type ListRoute, type Query, type Result, type Route } from "./routes.ts";

it("encodes the parameters of a path, and keeps the slashes of a file's path", () => {
  expect(address("GET /api/v1/keys/{name}", { path: { name: "a/b c" } })).toBe("/api/v1/keys/a%2Fb%20c");
  const path = { ref: "acme", path: "actions/a#b.yaml" };
  expect(address("GET /api/v1/packs/views/file/{ref}/{path}", { path })).toBe(
    "/api/v1/packs/views/file/acme/actions/a%23b.yaml",
  );
});

it("writes lists with commas, and leaves out absent parameters", () => {
  const query = { sort: ["name", "-pack"], limit: 0, show_secrets: true, pack: undefined };
  expect(address("GET /api/v1/rules", { query })).toBe(
    "/api/v1/rules?sort=name%2C-pack&limit=0&show_secrets=true",
  );
  expect(address("GET /api/v1/rules")).toBe("/api/v1/rules");
});

// The compiler checks these.
it("derives the types of a request from its route", () => {
  expectTypeOf<Result<"GET /api/v1/rules/{ref}">>().toEqualTypeOf<api.Rule>();
  expectTypeOf<Result<"DELETE /api/v1/rules/{ref}">>().toEqualTypeOf<undefined>();
  expectTypeOf<Query<"GET /api/v1/rules">["limit"]>().toEqualTypeOf<number | undefined>();
  expectTypeOf<Body<"POST /api/v1/actionalias/match">>().toEqualTypeOf<{ command: string }>();
  expectTypeOf<"DELETE /api/v1/rules">().not.toExtend<Route>();
  expectTypeOf<"GET /api/v1/timers">().not.toExtend<ListRoute>();
  expectTypeOf<"GET /api/v1/triggers">().not.toExtend<ListRoute>();
  // @ts-expect-error: the path needs `ref`.
  address("GET /api/v1/rules/{ref}");
  // @ts-expect-error: the parameter is named `ref`.
  address("GET /api/v1/rules/{ref}", { path: { name: "a" } });
  // @ts-expect-error: the list has no such parameter.
  address("GET /api/v1/rules", { query: { limit: 1, colour: "red" } });
  // @ts-expect-error: this list has no parameters.
  address("GET /api/v1/triggers", { query: { limit: 1 } });
});
