import { expect, it } from "vitest";
import { packagesIn, parsePackages, withPackages } from "./packages.ts";

it("writes packages after the first line, and reads them back", () => {
  const script = "#!/usr/bin/env python3\nimport a\n";
  const packages = parsePackages('a[b,c]>=1, <2, d\ne; os_name == "posix"');
  expect(packages).toEqual(["a[b,c]>=1, <2", "d", 'e; os_name == "posix"']);
  expect(packagesIn(withPackages(script, packages))).toEqual(packages);
  expect(withPackages(withPackages(script, packages), [])).toBe(script);
});

it("keeps the other metadata", () => {
  const script = `# /// script\n# requires-python = ">=3.9"\n# dependencies = [\n#   "a",  # not "z"\n#   'b',\n# ]\n# ///\n`;
  expect(packagesIn(script)).toEqual(["a", "b"]);
  expect(withPackages(script, [])).toBe('# /// script\n# requires-python = ">=3.9"\n# ///\n');
});
