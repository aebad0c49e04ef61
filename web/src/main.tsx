// First, as it sets the order of the layers.
import "./style.css";
import "./ui/controls.css";
import "./ui/long-list.css";
import "./ui/page.css";
import "./frame/theme.ts";

import { QueryCache, QueryClient, QueryClientProvider } from "@tanstack/react-query";
import { RouterProvider } from "@tanstack/react-router";
import { lazy, StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { toCanonicalJson } from "./api/json.ts";
import { reportOlderNode } from "./api/olderNode.ts";
import { ApiError, OlderNodeError, whenUnauthorized } from "./api/request.ts";
import { prefetchResult } from "./execution/prefetchResult.ts";
import { parseRunSearch } from "./execution/search.ts";
import { oldAddress } from "./frame/oldAddress.ts";
import { createAppRouter } from "./router.tsx";
import { endSession, sessionQuery } from "./session.ts";

const moved = oldAddress(location.hash);
if (moved) history.replaceState(null, "", moved);
// In a tab that shows `/`, such a link changes only the fragment, and the browser loads nothing.
window.addEventListener("hashchange", ({ newURL }) => {
  const moved = oldAddress(new URL(newURL).hash);
  if (moved) location.replace(moved);
});

const client = new QueryClient({
  queryCache: new QueryCache({
    onError: error => {
      if (error instanceof OlderNodeError) reportOlderNode();
    },
  }),
  defaultOptions: {
    mutations: { networkMode: "always" },
    queries: {
      // Browsers call a closed network offline.
      networkMode: "always",
      // Keys can contain long integers, on which the default function fails.
      queryKeyHashFn: toCanonicalJson,
      // The event stream tells what has changed.
      staleTime: 30_000,
      refetchOnWindowFocus: false,
      // A load balancer may choose an upgraded node next time.
      retry: (count, error) =>
        count < 3 && error instanceof ApiError && (error.isTransient || error instanceof OlderNodeError),
      retryDelay: (count, error) =>
        error instanceof ApiError && error.retryAfter ? error.retryAfter * 1000 : 500 * 2 ** count,
    },
  },
});
whenUnauthorized(() => endSession(client));

// The server answers these while the page is rendered for the first time.
void client.prefetchQuery(sessionQuery);
const execution = /^\/executions\/(\w+)$/.exec(location.pathname)?.[1];
const { show, task } = parseRunSearch(Object.fromEntries(new URLSearchParams(location.search)));
if (execution && show === "result") void prefetchResult(client, task ?? execution);

// The router's pages all need a session.
const SetPasswordPage = lazy(async () => ({
  default: (await import("./access/accounts/SetPasswordPage.tsx")).SetPasswordPage,
}));

const app = document.getElementById("app");
if (app) {
  createRoot(app).render(
    <StrictMode>
      <QueryClientProvider client={client}>
        {location.pathname === "/set-password" ? (
          <SetPasswordPage />
        ) : (
          <RouterProvider router={createAppRouter()} />
        )}
      </QueryClientProvider>
    </StrictMode>,
  );
}
