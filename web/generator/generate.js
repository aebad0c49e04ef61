// Prints the TypeScript types of the OpenAPI document at the URL in the first argument. `scripts/web-types.sh` runs it.
import openapiTS, { astToString } from "openapi-typescript";

const NOTICE = "// Generated from the crate `api` by `make web-types`. Don't edit this file.\n\n";

const response = await fetch(process.argv[2]);
if (!response.ok) throw new Error(`${response.url}: ${response.status} ${await response.text()}`);
const document = await response.json();

// Every operation lists the same errors, whose schema is `Error`. They would make up most of the file.
for (const operation of Object.values(document.paths).flatMap(Object.values)) {
  operation.responses = Object.fromEntries(
    Object.entries(operation.responses).filter(([status]) => Number(status) < 400 && status !== "304"),
  );
}

const types = await openapiTS(document, {
  // A field with a default may be left out of a request.
  defaultNonNullable: false,
  emptyObjectsUnknown: true,
  rootTypes: true,
  rootTypesNoSchemaPrefix: true,
  rootTypesKeepCasing: true,
});
process.stdout.write(NOTICE + astToString(types));
