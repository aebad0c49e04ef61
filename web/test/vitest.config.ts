import { defineConfig } from "vitest/config";
import { TIMEOUT } from "./api.ts";

/** Tests in a browser, against a real node. */
export default defineConfig({
  test: {
    include: ["test/**/*.browser.ts"],
    globalSetup: "test/setup.ts",
    // One node serves all tests, and one browser runs at a time. Files share what they import.
    fileParallelism: false,
    isolate: false,
    // Files see what those before them have left on the node. Without times from earlier runs, their order is the same
    // in every clone.
    cache: false,
    // Each step of a test has a shorter limit of its own, whose message says what didn't come.
    testTimeout: 600_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: TIMEOUT } },
  },
});
