import { readFileSync } from "node:fs";
import react from "@vitejs/plugin-react";
import { defineConfig, type ProxyOptions } from "vite";
import { budget } from "./build/budget.ts";
import { compress } from "./build/compress.ts";
import { layerOrder } from "./build/layers.ts";
import { checkPolicy } from "./build/policy.ts";

/** Ends the event stream of a page when that of the node ends, so that the page notices a node that is gone. */
const endWithNode: ProxyOptions["configure"] = proxy =>
  proxy.on("proxyRes", (answer, _, response) => {
    answer.once("close", () => {
      if (!answer.complete) response.destroy();
    });
  });

/** The node that answers the API while the UI is developed. */
const node = process.env.API_URL ?? "http://127.0.0.1:8080";
const proxy = Object.fromEntries(
  ["/api", "/auth", "/stream", "/healthz", "/docs", "/manual"].map(path => [
    path,
    { target: node, changeOrigin: false, configure: endWithNode },
  ]),
);

/** As the gateway sends it with the built files. */
const policy = readFileSync(
  new URL("../gateway/src/web/security-policy.txt", import.meta.url),
  "utf8",
).trim();

/** The statement in `style.css` that orders the layers. */
const layers =
  /^@layer [^;{]+;/m.exec(readFileSync(new URL("src/style.css", import.meta.url), "utf8"))?.[0] ?? "";

/** Returns `false` for libraries that only some pages load. */
function isCommonLibrary(id: string): boolean {
  return /node_modules\/(?!yaml\/|codemirror\/|@codemirror\/|@lezer\/|@marijn\/|crelt\/|style-mod\/|w3c-keyname\/)/.test(
    id,
  );
}

export default defineConfig({
  plugins: [react(), budget(), checkPolicy(policy), layerOrder(layers), compress()],
  server: { host: "127.0.0.1", proxy },
  preview: { host: "127.0.0.1", proxy, headers: { "Content-Security-Policy": policy } },
  build: {
    target: "es2023",
    // The folder around it is part of the repository, so that Cargo notices new files.
    outDir: "dist/ui",
    // All pages together are small: one file of ours, and one of styles.
    cssCodeSplit: false,
    // Files as `data:` addresses would need exceptions in the content security policy.
    assetsInlineLimit: 0,
    // `budget` limits the compressed size of each page instead.
    chunkSizeWarningLimit: Number.POSITIVE_INFINITY,
    license: { fileName: "assets/licenses.md" },
    rolldownOptions: {
      output: {
        // Libraries change seldom: browsers keep them when Squall is upgraded. Those of the editor come with its page.
        codeSplitting: {
          groups: [
            { name: "libraries", test: isCommonLibrary },
            // Otherwise, the first page would load a file for each part that it shares with other pages.
            { name: "shared", tags: ["$initial"], minShareCount: 2 },
          ],
        },
      },
    },
  },
  worker: { format: "es" },
});
