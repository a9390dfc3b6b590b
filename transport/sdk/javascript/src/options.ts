import type { TidelockError } from "./errors.js";

/** The arguments of a call: an array, or an object with the names of parameters. */
export type Args = object;

export type ReadLevel = "linearizable" | "lease" | "bounded" | "stale";

export type Token = string | (() => string | null | undefined | Promise<string | null | undefined>);

/** Times are in seconds. */
export interface ClientOptions {
  /** A function is called for each call and most retries, so let it return a cached token. */
  token?: Token;
  machine?: string;
  /** The time that a node has to answer, without the upload: 5 by default, at most 60. */
  attempt?: number;
  /**
   * A call ends after this time, plus its `wait`. 0 makes one attempt. The default is 20, without
   * the time that a call is queued in the client while answers arrive.
   */
  timeout?: number;
  /** A stream that is quiet for this long moves to the next node: 15 by default. */
  silence?: number;
  /** Sends the requests. On Node, the global `fetch` is used only if it is passed here. */
  fetch?: (url: string, init: RequestInit) => Promise<Response>;
}

export interface CallOptions {
  /** An idempotency key, or that of an `Unknown`. */
  key?: string | number;
  /** The seconds for which the script may wait, at most 3600. */
  wait?: number;
  /** Replaces the client's `timeout`. */
  timeout?: number;
  /** Rejects the call with `Unknown` if it may have been applied, else with the signal's reason. */
  signal?: AbortSignal;
}

export interface CreateOptions {
  /** The machine whose script the new one gets. */
  like: string;
  /** Its size limit, in bytes. */
  maxSize?: number;
  replicas?: number;
  /** A repetition with the key of the call that has created the machine resolves to true. */
  key?: string | number;
  /** Replaces the client's `timeout`. */
  timeout?: number;
  signal?: AbortSignal;
}

export interface DropOptions {
  /** The key of an `Unknown`. With it, a repetition never drops a later machine of the name. */
  key?: string;
  /** Replaces the client's `timeout`. */
  timeout?: number;
  signal?: AbortSignal;
}

export interface QueryOptions {
  read?: ReadLevel;
  /** For `bounded`: the most seconds since the node heard from a leader. Data may be older. */
  maxStale?: number;
  /** A log index that the result must reflect, such as `client.index`. */
  atLeast?: number;
  /** Replaces the client's `timeout`. */
  timeout?: number;
  signal?: AbortSignal;
}

export interface PageOptions extends QueryOptions {
  /** The field of a page that has its cursor: "cursor" by default. */
  cursor?: string;
  /** The parameter that takes the cursor: "after" by default. */
  after?: string;
}

export interface StreamOptions {
  /** Makes the stream throw the signal's reason. */
  signal?: AbortSignal;
  /**
   * Is called when the stream goes online or offline. A stream that has had no valid token for the
   * client's `timeout` reports that here and goes on; without `onStatus` it throws.
   */
  onStatus?: (online: boolean, error?: TidelockError) => void;
}

export interface FollowOptions extends StreamOptions {
  read?: ReadLevel;
}

export interface WatchOptions extends StreamOptions {
  /** The `id` of the last event that was handled. By default, the watch begins now. */
  after?: string;
}

/** @internal */
export interface Settings {
  readonly token: Token | undefined;
  readonly attempt: number;
  readonly timeout: number;
  /** The user has not set timeout. */
  readonly hasDefaultTimeout: boolean;
  readonly silence: number;
}

/** @internal Throws a TypeError for an unknown option: a misspelt key would protect nothing. */
export function checkOptions(of: string, options: unknown, valid: readonly string[]): void {
  if (typeof options !== "object") throw new TypeError(`the options of ${of} must be an object`);
  for (const name in options) {
    if (!valid.includes(name) && (options as Record<string, unknown>)[name] !== undefined) {
      throw new TypeError(`${of} has no option ${name}; its options are ${valid.join(", ")}`);
    }
  }
}

// Other libraries count milliseconds, in such numbers as 500 and 30000. Long times in seconds are
// such as 600 and 3600.
const looksLikeMs = (n: number): boolean => n >= 500 && n % 250 === 0;

/** @internal Returns a value for a message, in which "5" must not look like 5. */
export const shown = (value: unknown): string =>
  typeof value === "string" ? `the text ${JSON.stringify(value)}` : String(value);

const warned = new Set<string>();

/**
 * @internal Returns a time, which may be given as text from the environment, or throws a TypeError.
 * It warns once of each option's unit.
 */
export function checkedSeconds(name: string, given: number | string): number {
  const seconds = typeof given === "string" && given.trim() !== "" ? Number(given) : given;
  if (typeof seconds !== "number" || !(seconds >= 0)) {
    throw new TypeError(`${name} must be a number of seconds from 0 on, got ${shown(given)}`);
  }
  if (looksLikeMs(seconds) && !warned.has(name)) {
    warned.add(name);
    console.warn(`tidelock: ${name} is in seconds, and ${seconds} looks like milliseconds; ` +
      `for ${seconds} ms, pass ${seconds / 1000}`);
  }
  return seconds;
}
