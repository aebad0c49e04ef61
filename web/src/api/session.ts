import type * as api from "./generated.ts";
import { request } from "./request.ts";

export interface User {
  name: string;
  roles: string[];
  isAdmin: boolean;
  /** When the session ends; `null` if it doesn't. */
  expires: number | null;
}

export interface Session {
  /** `null` while nobody has signed in. */
  user: User | null;
  ways: { password: boolean; singleSignOn: boolean };
}

function sessionOf(body: api.BrowserSession): Session {
  const { user, ways } = body;
  return {
    user: user && {
      name: user.name,
      roles: user.roles,
      isAdmin: user.is_admin,
      expires: user.expires === null ? null : Date.parse(user.expires),
    },
    ways: { password: ways.password, singleSignOn: ways.sso },
  };
}

/** Returns who is signed in, and the ways to sign in. */
export async function readSession(): Promise<Session> {
  return sessionOf(await request("GET /auth/v1/session"));
}

/** The header in which a password is sent. */
export function basic(name: string, password: string): string {
  const bytes = new TextEncoder().encode(`${name}:${password}`);
  return `Basic ${btoa(String.fromCharCode(...bytes))}`;
}

/** Signs in. The browser gets the session as a cookie that scripts can't read. */
export async function signIn(name: string, password: string): Promise<Session> {
  const headers = { Authorization: basic(name, password) };
  return sessionOf(await request("POST /auth/v1/session", { headers }));
}

/** Replaces the session by one that ends later. */
export async function renewSession(): Promise<Session> {
  return sessionOf(await request("PUT /auth/v1/session"));
}

/** Ends the session for good: its cookie is refused from now on. */
export async function signOut(): Promise<void> {
  await request("DELETE /auth/v1/session");
}
