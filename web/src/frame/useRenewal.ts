import { useQueryClient } from "@tanstack/react-query";
import { useEffect } from "react";
import { renewSession } from "../api/session.ts";
import { sessionQuery, useSession } from "../session.ts";

/** How long before its end a session is renewed. */
const RENEWAL_LEAD = 5 * 60_000;
/** A page without input for this long counts as left. */
const ACTIVITY_TIMEOUT = 15 * 60_000;
const CHECK_INTERVAL = 60_000;

/** Renews the session while somebody works with the page, so that it never ends in the middle of something. */
export function useRenewal(): void {
  const client = useQueryClient();
  const { user } = useSession();
  const { expires } = user;
  useEffect(() => {
    if (expires === null) return;
    let lastInput = Date.now();
    const onInput = (): void => {
      lastInput = Date.now();
    };
    const check = async (): Promise<void> => {
      const now = Date.now();
      if (expires - now > RENEWAL_LEAD || now - lastInput > ACTIVITY_TIMEOUT) return;
      try {
        client.setQueryData(sessionQuery.queryKey, await renewSession());
      } catch {
        // Tried again at the next check; after the end, the sign-in form appears.
      }
    };
    const timer = setInterval(check, CHECK_INTERVAL);
    addEventListener("pointerdown", onInput);
    addEventListener("keydown", onInput);
    return () => {
      clearInterval(timer);
      removeEventListener("pointerdown", onInput);
      removeEventListener("keydown", onInput);
    };
  }, [client, expires]);
}
