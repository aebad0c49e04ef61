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
  ) {
    super(message);
  }

  /** The missing permission, if that is the reason. */
  get permission(): string | null {
    return this.status === 403 ? (/permission "(\w+)"/.exec(this.message)?.[1] ?? null) : null;
  }

  /** Returns `true` if the same request may succeed later. */
  get isTransient(): boolean {
    return this.status === 0 || this.status === 429 || this.status === 502 || this.status === 503;
  }
}

export interface Options {
  method?: "GET" | "POST" | "PUT" | "DELETE";
  query?: Record<string, string | number | undefined>;
  body?: unknown;
  headers?: Record<string, string>;
  signal?: AbortSignal | undefined;
  /** The answer is a text, not JSON. */
  isText?: boolean;
}

export interface Answer<T> {
  body: T;
  headers: Headers;
}

let onUnauthorized = (): void => {};

/** Sets what happens when a request finds that the session is over. */
export function whenUnauthorized(action: () => void): void {
  onUnauthorized = action;
}

export function address(path: string, query: Options["query"] = {}): string {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined) search.set(name, String(value));
  }
  return search.size > 0 ? `${path}?${search}` : path;
}

/** Sends a request and returns body and headers. Throws an `ApiError` for any other status than 2xx. */
export async function send<T>(path: string, options: Options = {}): Promise<Answer<T>> {
  const headers: Record<string, string> = { Accept: "application/json", ...options.headers };
  const init: RequestInit = { method: options.method ?? "GET", headers, credentials: "same-origin" };
  if (options.body !== undefined) {
    headers["Content-Type"] = "application/json";
    init.body = JSON.stringify(options.body);
  }
  if (options.signal) init.signal = options.signal;
  let response: Response;
  try {
    response = await fetch(address(path, options.query), init);
  } catch (error) {
    if (options.signal?.aborted) throw error;
    throw new ApiError(0, "The server isn't responding.");
  }
  if (response.ok && options.isText) {
    return { body: exactText(await response.arrayBuffer()) as T, headers: response.headers };
  }
  const text = await response.text();
  if (response.ok) {
    return { body: (text ? JSON.parse(text) : undefined) as T, headers: response.headers };
  }
  if (response.status === 401) onUnauthorized();
  const retryAfter = Number(response.headers.get("Retry-After"));
  const fault = faultOf(text);
  throw new ApiError(
    response.status,
    fault.faultstring ?? `The server returned status ${response.status}.`,
    response.headers.get("X-Request-ID"),
    retryAfter > 0 ? retryAfter : null,
    fault.field,
  );
}

/** Returns a file's text with its byte order mark, so that it can be written back as it was. */
function exactText(bytes: ArrayBuffer): string {
  try {
    return new TextDecoder("utf-8", { ignoreBOM: true, fatal: true }).decode(bytes);
  } catch {
    throw new ApiError(0, "The file can't be displayed because it isn't valid UTF-8.");
  }
}

function faultOf(text: string): { faultstring: string | null; field: string | null } {
  try {
    const body = JSON.parse(text) as Record<string, unknown> | null;
    const textOf = (name: string): string | null => (typeof body?.[name] === "string" ? body[name] : null);
    return { faultstring: textOf("faultstring"), field: textOf("field") };
  } catch {
    // A proxy's page.
    return { faultstring: null, field: null };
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

/** Like `send`, but returns only the body. */
export async function request<T>(path: string, options: Options = {}): Promise<T> {
  return (await send<T>(path, options)).body;
}

/** Entries that everybody may ask for in one request. */
const PAGE_SIZE = 100;
const MAX_PAGES = 100;

/** Most entries that `requestAll` returns. Pages say so with `ListLimit` when a list has that many. */
export const MAX_ENTRIES = PAGE_SIZE * MAX_PAGES;

/** Returns a list, page by page, up to `MAX_ENTRIES`. */
export async function requestAll<T>(path: string, options: Options = {}): Promise<T[]> {
  const all: T[] = [];
  for (let page = 0; page < MAX_PAGES; page++) {
    const query = { ...options.query, limit: PAGE_SIZE, offset: page * PAGE_SIZE };
    const found = await request<T[]>(path, { ...options, query });
    all.push(...found);
    if (found.length < PAGE_SIZE) break;
  }
  return all;
}
