import { afterEach, expect, it, vi } from "vitest";
import { request } from "./request.ts";

afterEach(() => vi.unstubAllGlobals());

function requestAnswered(status: number, body: string): Promise<unknown> {
  vi.stubGlobal("fetch", async () => new Response(body, { status }));
  return request("GET /api/v1/rules");
}

it("takes the missing permission from its field", async () => {
  const body = JSON.stringify({ faultstring: "Not allowed.", permission: "rule_list" });
  await expect(requestAnswered(403, body)).rejects.toMatchObject({ status: 403, permission: "rule_list" });
});

it("finds the missing permission in the message of an older node", async () => {
  const body = JSON.stringify({ faultstring: `User "ana" doesn't have required permission "rule_list"` });
  await expect(requestAnswered(403, body)).rejects.toMatchObject({ permission: "rule_list" });
  await expect(requestAnswered(400, body)).rejects.toMatchObject({ permission: null });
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
