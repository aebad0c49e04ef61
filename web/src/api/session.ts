import type * as api from "./generated.ts";
import * as older from "./older.ts";
import { ApiError, request } from "./request.ts";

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
  /** The node is one release older: see `older.ts`. */
  isOlder: boolean;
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
    isOlder: false,
  };
}

function isMissing(error: unknown): boolean {
  return error instanceof ApiError && error.status === 404;
}

/** Returns who is signed in, and the ways to sign in. */
export async function readSession(): Promise<Session> {
  try {
    return sessionOf(await request("GET /auth/v1/session"));
  } catch (error) {
    if (isMissing(error)) return older.readSession();
    throw error;
  }
}

/** The header in which a password is sent. */
export function basic(name: string, password: string): string {
  const bytes = new TextEncoder().encode(`${name}:${password}`);
  return `Basic ${btoa(String.fromCharCode(...bytes))}`;
}

/** Signs in. The browser gets the session as a cookie that scripts can't read. */
export async function signIn(name: string, password: string): Promise<Session> {
  const headers = { Authorization: basic(name, password) };
  try {
    return sessionOf(await request("POST /auth/v1/session", { headers }));
  } catch (error) {
    if (isMissing(error)) return older.signIn(headers);
    throw error;
  }
}

/** Replaces the session by one that ends later. */
export async function renewSession(): Promise<Session> {
  return sessionOf(await request("PUT /auth/v1/session"));
}

/** Ends the session for good: its cookie is refused from now on. */
export async function signOut(): Promise<void> {
  await request("DELETE /auth/v1/session");
}
