import type * as api from "./generated.ts";
import { parseJson, toJson } from "./json.ts";
import { isTooLong } from "./numbers.ts";
import {
  type AnyTarget,
  type Arguments,
  type Body,
  type FileRoute,
  type ListRoute,
  locate,
  type Result,
  type Route,
  type Target,
} from "./routes.ts";
import { isFields } from "./values.ts";
import { reportWarnings, warningsIn } from "./warnings.ts";

/** A request that failed: the server's text, or that no server answered. */
export class ApiError extends Error {
  override readonly name = "ApiError";

  constructor(
    /** Status of the response; 0 if there was none. */
    readonly status: number,
    message: string,
    /** Names the request in the node's log. */
    readonly requestId: string | null = null,
    /** Seconds after which the request may be repeated. */
    readonly retryAfter: number | null = null,
    /** Name of the field or parameter that is wrong. */
    readonly field: string | null = null,
    /** The missing permission, if that is the reason. */
    readonly permission: string | null = null,
  ) {
    super(message);
  }

  /** Returns `true` if the same request may succeed later. */
  get isTransient(): boolean {
    return this.status === 0 || this.status === 429 || this.status === 502 || this.status === 503;
  }
}

/** A request that the node can't answer, because it runs an older release than this page. */
export class OlderNodeError extends ApiError {
  constructor() {
    super(501, "A node of an older release answered. Try again once all nodes are upgraded.");
  }
}

/** The text with which every release answers a path that it lacks. */
const NO_SUCH_PATH = "The resource could not be found.";

function lacksPath(route: string, { status, message }: ApiError): boolean {
  // StackStorm has the same text for an inquiry that doesn't exist.
  return status === 404 && message === NO_SUCH_PATH && !route.includes("/inquiries/{id}");
}

interface CommonOptions {
  headers?: Record<string, string>;
  signal?: AbortSignal | undefined;
  /** A body that the user wrote, instead of `body`. The server says what is wrong with it. */
  written?: unknown;
  /** Bytes to send instead of `body`. */
  file?: Blob;
}

type Options<R extends Route> = Target<R> & CommonOptions & { body?: Body<R> };

/** `Options` of any operation. */
type AnyOptions = AnyTarget & CommonOptions & { body?: unknown };

export interface Answer<T> {
  body: T;
  headers: Headers;
}

let onUnauthorized = (): void => {};

/** Sets what happens when a request finds that the session is over. */
export function whenUnauthorized(action: () => void): void {
  onUnauthorized = action;
}

function refuseTooLong(value: unknown): unknown {
  if (!isTooLong(value)) return value;
  throw new ApiError(400, `The integer ${value} exceeds 64 bits and would be rounded. Enter it as text.`);
}

/** Returns a response with a status of 2xx. Throws an `ApiError` for any other. */
async function fetchResponse(route: string, options: AnyOptions): Promise<Response> {
  const { method, url } = locate(route, options);
  const headers: Record<string, string> = { Accept: "application/json", ...options.headers };
  const init: RequestInit = { method, headers, credentials: "same-origin" };
  const body = options.body ?? options.written;
  if (options.file) {
    headers["Content-Type"] = "application/octet-stream";
    init.body = options.file;
  } else if (body !== undefined) {
    headers["Content-Type"] = "application/json";
    init.body = toJson(body, 0, refuseTooLong);
  }
  if (options.signal) init.signal = options.signal;
  let response: Response;
  try {
    response = await fetch(url, init);
  } catch (error) {
    if (options.signal?.aborted) throw error;
    throw new ApiError(0, "The server isn't responding.");
  }
  if (response.ok) {
    const warnings = warningsIn(response.headers);
    if (warnings.length > 0 || method === "PUT") reportWarnings(warnings);
    return response;
  }
  const error = errorOf(response, await response.text());
  if (response.status === 401) onUnauthorized();
  throw lacksPath(route, error) ? new OlderNodeError() : error;
}

async function fetchJson<T>(route: string, options: AnyOptions): Promise<Answer<T>> {
  const response = await fetchResponse(route, options);
  const text = await response.text();
  return { body: (text ? parseJson(text) : undefined) as T, headers: response.headers };
}

/** Sends a request and returns body and headers. Throws an `ApiError` for any other status than 2xx. */
export function send<R extends Route>(
  route: R,
  ...options: Arguments<Options<R>>
): Promise<Answer<Result<R>>>;
export function send(route: string, options: AnyOptions = {}): Promise<Answer<unknown>> {
  return fetchJson(route, options);
}

/** Like `send`, but returns only the body. */
export function request<R extends Route>(route: R, ...options: Arguments<Options<R>>): Promise<Result<R>>;
export async function request(route: string, options: AnyOptions = {}): Promise<unknown> {
  return (await fetchJson(route, options)).body;
}

/** Like `request`, but for a file that is text. */
export function requestText<R extends FileRoute>(route: R, options: Options<R>): Promise<string>;
export async function requestText(route: string, options: AnyOptions): Promise<string> {
  return exactText(await (await fetchResponse(route, options)).arrayBuffer());
}

/** Returns a file's text with its byte order mark, so that it can be written back as it was. */
function exactText(bytes: ArrayBuffer): string {
  try {
    return new TextDecoder("utf-8", { ignoreBOM: true, fatal: true }).decode(bytes);
  } catch {
    throw new ApiError(0, "The file can't be displayed because it isn't valid UTF-8.");
  }
}

function errorOf({ status, headers }: Response, text: string): ApiError {
  const fault = faultOf(text);
  const textOf = (name: keyof api.Error): string | null => {
    const value = fault[name];
    return typeof value === "string" ? value : null;
  };
  const message = textOf("faultstring") ?? `The server returned status ${status}.`;
  const retryAfter = Number(headers.get("Retry-After"));
  return new ApiError(
    status,
    message,
    headers.get("X-Request-ID"),
    retryAfter > 0 ? retryAfter : null,
    textOf("field"),
    textOf("permission"),
  );
}

function faultOf(text: string): Record<string, unknown> {
  try {
    const body = parseJson(text);
    return isFields(body) ? body : {};
  } catch {
    // A proxy's page.
    return {};
  }
}

/** Does the work, and does it again when the server says if it was asked too often. */
export async function whenAllowed<T>(work: () => Promise<T>, signal: AbortSignal): Promise<T> {
  for (;;) {
    signal.throwIfAborted();
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof ApiError && error.status === 429 && error.retryAfter)) throw error;
      const wait = error.retryAfter * 1000;
      await new Promise(resolve => setTimeout(resolve, wait));
    }
  }
}

/** Entries that everybody may ask for in one request. */
const PAGE_SIZE = 100;
const MAX_PAGES = 100;

/** Most entries that `requestAll` returns. Pages say so with `ListLimit` when a list has that many. */
export const MAX_ENTRIES = PAGE_SIZE * MAX_PAGES;

/** Returns a list, page by page, up to `MAX_ENTRIES`. */
export function requestAll<R extends ListRoute>(route: R, options: Options<R>): Promise<Result<R>>;
export async function requestAll(route: string, options: AnyOptions): Promise<unknown[]> {
  const all: unknown[] = [];
  for (let page = 0; page < MAX_PAGES; page++) {
    const query = { ...options.query, limit: PAGE_SIZE, offset: page * PAGE_SIZE };
    const { body: found } = await fetchJson<unknown[]>(route, { ...options, query });
    all.push(...found);
    if (found.length < PAGE_SIZE) break;
  }
  return all;
}
