import { expect, it } from "vitest";
import { nameUploads, shortenPackPaths } from "./packPaths.ts";

const REVISION = "/var/lib/squall/packs/.content/acme/6b30319fa98e42ecad4a6a80";

it("names the files of a pack from the pack on", () => {
  for (const pack of [REVISION, "/opt/stackstorm/packs/acme"]) {
    const frame = `  File "${pack}/actions/probe.py", line 6, in run`;
    expect(shortenPackPaths(frame)).toBe('  File "acme/actions/probe.py", line 6, in run');
  }
  expect(shortenPackPaths(`${REVISION}/actions/a.sh: line 2: x`)).toBe("acme/actions/a.sh: line 2: x");
});

it("leaves other paths as they are", () => {
  const text = 'File "/usr/lib/python3/json/decoder.py"\ncopied /opt/stackstorm/packs/acme/actions/a.sh';
  expect(shortenPackPaths(text)).toBe(text);
});

it("names an upload without its address", () => {
  const about = 'packs=["squall://uploads/6b30319fa98e42ecad4a6a80","acme"]  force=true';
  expect(nameUploads(about)).toBe('packs=["uploaded pack","acme"]  force=true');
});
