import { defineConfig } from "vitest/config";

/** Measurements in a browser, against a release build with a long history. */
export default defineConfig({
  test: {
    include: ["test/figures/*.figures.ts"],
    globalSetup: "test/figures/setup.ts",
    // Nothing else runs meanwhile.
    fileParallelism: false,
    // Scrolling through the whole history takes minutes.
    testTimeout: 1_800_000,
    hookTimeout: 600_000,
  },
});
