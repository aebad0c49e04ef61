import { defineConfig } from "vitest/config";
import { TIMEOUT } from "../api.ts";

/** Tests in a browser that break the cluster of `make cluster`. */
export default defineConfig({
  test: {
    include: ["test/cluster/{faults,hosts}.ts"],
    fileParallelism: false,
    testTimeout: 600_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: TIMEOUT } },
  },
});
