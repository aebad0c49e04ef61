import { type QueryClient, queryOptions } from "@tanstack/react-query";
import { createContext, use } from "react";
import { readSession, type Session, type User } from "./api/session.ts";

export const sessionQuery = queryOptions({
  queryKey: ["session"],
  queryFn: readSession,
  staleTime: Number.POSITIVE_INFINITY,
  gcTime: Number.POSITIVE_INFINITY,
});

export interface SignedIn {
  user: User;
}

/** The session for which pages are shown. It stays while the sign-in form is above the page. */
export const SessionContext = createContext<SignedIn | null>(null);

export function useSession(): SignedIn {
  const session = use(SessionContext);
  if (!session) throw new Error("This component is shown only to users who have signed in.");
  return session;
}

/** Shows the sign-in form above the page. */
export function endSession(client: QueryClient): void {
  client.setQueryData<Session>(sessionQuery.queryKey, session => session && { ...session, user: null });
}
