import { afterEach, expect, it, vi } from "vitest";
import { orMissing } from "./missing.ts";
import { OlderNodeError, request } from "./request.ts";

afterEach(() => vi.unstubAllGlobals());

function requestAnswered(status: number, body: string): Promise<unknown> {
  vi.stubGlobal("fetch", async () => new Response(body, { status }));
  return request("GET /api/v1/rules");
}

it("takes the missing permission from its field", async () => {
  const body = JSON.stringify({ faultstring: "Not allowed.", permission: "rule_list" });
  await expect(requestAnswered(403, body)).rejects.toMatchObject({ status: 403, permission: "rule_list" });
});

it("never takes a path that an older node lacks for a missing resource", async () => {
  const lacking = JSON.stringify({ faultstring: "The resource could not be found." });
  await expect(orMissing(requestAnswered(404, lacking))).rejects.toBeInstanceOf(OlderNodeError);
  expect(await orMissing(request("GET /api/v1/inquiries/{id}", { path: { id: "gone" } }))).toBeNull();
  const unknown = JSON.stringify({ faultstring: 'Resource with a reference or id "a.b" not found' });
  expect(await orMissing(requestAnswered(404, unknown))).toBeNull();
});

it("reports the status of a response that isn't the API's", async () => {
  await expect(requestAnswered(502, "<h1>Bad Gateway</h1>")).rejects.toMatchObject({
    message: "The server returned status 502.",
    permission: null,
  });
});

it("refuses to send an integer that the server would round", async () => {
  const sent = request("POST /api/v1/executions", { written: { ids: [2n ** 64n + 1n] } });
  await expect(sent).rejects.toThrow("18446744073709551617 exceeds 64 bits");
});
