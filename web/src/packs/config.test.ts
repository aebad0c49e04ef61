import { expect, it } from "vitest";
import { fieldsOf, parseForm, withKeptSecrets } from "../form/fields.ts";
import { keptValues } from "./config.ts";

it("keeps secrets whose fields are empty", () => {
  const schema = {
    token: { type: "string", secret: true, required: true },
    key: { type: "string", secret: true, required: true },
    port: { type: "integer" },
  };
  const kept = keptValues(schema, { token: "********", port: 80, other: [1] });
  expect(kept).toEqual({ token: "********", other: [1] });
  const fields = withKeptSecrets(fieldsOf(schema, []), new Set(Object.keys(kept)));
  expect(parseForm(fields, { port: "81" })).toEqual({
    parameters: { port: 81 },
    errors: { key: "This field is required." },
  });
});
