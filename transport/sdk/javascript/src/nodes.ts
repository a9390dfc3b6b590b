// The nodes of a client, and requests to them.

import { Problem, lost } from "./answers.js";
import { type Reply, replyOf, start } from "./http.js";
import type { ClientOptions } from "./options.js";
import { now, randomId } from "./platform.js";

const OLD_SECONDS = 60; // after which a node without batches is asked for them again

type Fields = Record<string, string>;

export interface Request {
  method: string;
  path: string;
  body?: string;
  headers: Fields;
  /** For how long the node may be quiet. */
  seconds: number;
}

export type { Reply };

/** A node, a gateway, or a proxy in front of some. */
export class Node {
  private oldUntil = 0;

  constructor(readonly url: string, private readonly fetcher: ClientOptions["fetch"]) {}

  /** Whether it lacks sessions, batches and shared streams, as version 0.5 does. */
  get isOld(): boolean {
    return now() < this.oldUntil;
  }

  markOld(): void {
    this.oldUntil = now() + OLD_SECONDS;
  }

  /** Sends a request until the signal is aborted. Its errors, and those of read, are a Problem. */
  async send<T>(
    { method, path, body, headers, seconds }: Request,
    signal: AbortSignal,
    read: (reply: Reply) => Promise<T>,
  ): Promise<T | Problem> {
    if (signal.aborted) return lost(this.url, "the request was cancelled");
    const { response, abort } = start(this.url, { method, path, body, headers }, this.fetcher);
    let timer = setTimeout(abort, 1000 * seconds);
    const hear = (): void => {
      clearTimeout(timer);
      timer = setTimeout(abort, 1000 * seconds);
    };
    signal.addEventListener("abort", abort);
    try {
      return await read(replyOf(this.url, await response, hear));
    } catch (error) {
      const problem = lost(this.url, error);
      // The caller's own fetch may have tried twice, and reports only the last failure.
      return this.fetcher ? problem.with({ outcome: "unknown" }) : problem;
    } finally {
      abort(); // or the rest of the body would hold the connection
      clearTimeout(timer);
      signal.removeEventListener("abort", abort);
    }
  }
}

/** Stays with one node until that fails. */
export class Nodes {
  current: Node;
  private readonly all: Node[];

  constructor(urls: readonly string[], fetcher: ClientOptions["fetch"]) {
    this.all = urls.map((url) => new Node(url, fetcher));
    if (!this.all[0]) throw new TypeError("a client needs at least one URL");
    this.current = this.all[0];
  }

  /** Goes on to the next node, unless another failure has already done so. */
  leave(node: Node): void {
    if (node !== this.current) return;
    this.current = this.all[(this.all.indexOf(node) + 1) % this.all.length] ?? node;
  }
}

/** Returns the URL below which a machine is served. On a page, url may be relative. */
export function baseUrl(given: unknown, machine: string | undefined): string {
  const url = given instanceof URL ? given.href : given;
  if (typeof url !== "string") {
    throw new TypeError(`a client needs a URL or an array of URLs, got ${typeof url}`);
  }
  const isRelative = typeof location !== "undefined" && !/^[\w.-]+:/.test(url);
  const fault = faultOf(url, isRelative);
  if (fault) throw new TypeError(`${fault}, got "${url.replace(/^(\w+:\/\/)?[^]*@/, "$1***@")}"`);
  const path = machine === undefined ? "/v1" : `/v1/machines/${segment(machine)}`;
  return url.replace(/\/$/, "") + path;
}

function faultOf(url: string, isRelative: boolean): string | undefined {
  if (/^(\w+:)?\/\/[^/]*@/.test(url)) return "a URL takes no user or password; pass a token";
  if (/^\w+:\/\/[^/]*,|,\s*https?:/i.test(url)) return "pass several URLs as an array";
  if (isRelative) return undefined;
  const form = "a URL has the form http://HOST:PORT or https://HOST:PORT";
  try {
    return /^https?:\/\/[^/]/i.test(url) && new URL(url).host ? undefined : form;
  } catch {
    return form;
  }
}

/** Returns the name of a function or a machine as a part of a path. */
export const segment = (name: string): string => encodeURIComponent(checkedName(name));

export function checkedName(name: string): string {
  if (typeof name !== "string" || name === "" || name === "." || name === "..") {
    throw new TypeError(`"${name}" is not a name`);
  }
  return name;
}

export const duration = (seconds: number): string => `${Math.ceil(1000 * seconds)}ms`;

/** The read level and its limits, as members of a line. */
export type Reading = { read?: string; max_stale?: string; at_least?: number };

export function headersFor(token: string, attempt: number, reading: Reading = {}): Fields {
  const headers: Fields = { "Raft-Timeout": duration(attempt), "X-Request-Id": randomId() };
  if (token) headers.Authorization = `Bearer ${token}`;
  for (const [name, value] of Object.entries(reading)) {
    headers[`Raft-${name.replace("_", "-")}`] = String(value);
  }
  return headers;
}
