// The nodes of a client, and requests to them.

import { Problem, lost } from "./answers.js";
import { type Reply, replyOf, start } from "./http.js";
import type { ClientOptions } from "./options.js";
import { ofOwnFetch } from "./outcomes.js";
import { delayOf, now, onAbort, randomId } from "./platform.js";
import { SILENT_SECONDS, Search } from "./search.js";

const OLD_SECONDS = 60; // after which a node without batches or order is asked for them again

type Fields = Record<string, string>;

export interface Request {
  method: string;
  path: string;
  body?: string;
  headers: Fields;
  /** For how long the node may be quiet. */
  seconds: number;
  /** The time for the response to begin, if that is less. */
  firstSeconds?: number;
}

export type { Reply };

/** A node, a gateway, or a proxy in front of some. */
export class Node {
  /** It has answered since the client has turned to it, so it is not on a host that is down. */
  isHeard = false;
  /** Begins a search for a request. Undefined if there is no other node. */
  newSearch: ((request: Request) => Search) | undefined;
  /** The last failure to set up TLS with it. */
  mistake: { readonly message: string; readonly time: number } | undefined;
  private search: Search | undefined;
  private oldUntil = 0;
  private unorderedUntil = 0;
  private unmixedUntil = 0;
  /** It has served a route that version 0.5 lacks. */
  private wasNew = false;
  private timesHidden = 0;

  constructor(readonly url: string, private readonly fetcher: ClientOptions["fetch"]) {}

  /** Whether it lacks sessions, batches and shared streams, as version 0.5 does. */
  get isOld(): boolean {
    return now() < this.oldUntil;
  }

  markOld(): void {
    this.oldUntil = now() + OLD_SECONDS;
  }

  /** Whether it knows no ordered sessions, as version 0.6 does. */
  get lacksOrder(): boolean {
    return now() < this.unorderedUntil;
  }

  markUnordered(): void {
    this.unorderedUntil = now() + OLD_SECONDS;
  }

  /** Whether the streams of a request may have their own tokens, as after version 0.6. */
  get mayMix(): boolean {
    return now() >= this.unmixedUntil;
  }

  markUnmixed(): void {
    this.unmixedUntil = now() + OLD_SECONDS;
  }

  /**
   * Is transfer, and learns what the node is. A proxy makes it one of version 0.5 only by hiding
   * the newer routes again and again, from the start: single calls have no order.
   */
  send<T>(
    request: Request,
    signal: AbortSignal,
    read: (reply: Reply) => Promise<T>,
  ): Promise<T | Problem> {
    if (this.wasNew) return this.sendOrMove(request, signal, read);
    const isNew = /^\/(sessions|batch|streams)/.test(request.path);
    return this.sendOrMove(request, signal, async (reply) => {
      this.wasNew ||= isNew && reply.status === 200;
      const got = await read(reply);
      if (!(got instanceof Problem && got.isHidden) || this.wasNew) return got;
      if (isNew) return got.with({ lacksRoute: ++this.timesHidden > 1 });
      this.oldUntil = this.timesHidden = 0; // the proxy finds nothing at all
      return got;
    });
  }

  /** Ends the request if this node is quiet, and another answers. */
  private sendOrMove<T>(
    request: Request,
    signal: AbortSignal,
    read: (reply: Reply) => Promise<T>,
  ): Promise<T | Problem> {
    if (!this.newSearch || signal.aborted) return this.transfer(request, signal, read);
    if (!this.search || this.search.hasEnded) this.search = this.newSearch(request);
    const [search, limit, began] = [this.search, new AbortController(), now()];
    const leave = (): void => limit.abort();
    const stop = onAbort(signal, () => {
      // Otherwise callers with less patience than a search would stay with a silent node. This
      // must be done at once, as the next call may begin before the request has ended.
      if (!search.hasEnded && now() - began > SILENT_SECONDS) this.isHeard = false;
      search.remove(leave);
      leave();
    });
    search.add(leave);
    const hear = (reply: Reply): Promise<T> => {
      this.isHeard = true;
      search.end();
      return read(reply);
    };
    return this.transfer(request, limit.signal, hear).then((got) => {
      stop();
      search.remove(leave);
      const hasMoved = limit.signal.aborted && !signal.aborted;
      return got instanceof Problem ? got.with({ hasMoved }) : got;
    });
  }

  /** Sends a request until the signal is aborted. Its errors, and those of read, are a Problem. */
  async transfer<T>(
    { method, path, body, headers, seconds, firstSeconds = seconds }: Request,
    signal: AbortSignal,
    read: (reply: Reply) => Promise<T>,
  ): Promise<T | Problem> {
    if (signal.aborted) return lost(this.url, "the request was cancelled");
    const { response, abort } = start(this.url, { method, path, body, headers }, this.fetcher);
    let timer = setTimeout(abort, delayOf(Math.min(firstSeconds, seconds)));
    const hear = (): void => {
      clearTimeout(timer);
      timer = setTimeout(abort, delayOf(seconds));
    };
    if (signal.aborted) abort(); // the caller's own fetch has run meanwhile
    else signal.addEventListener("abort", abort);
    try {
      const incoming = await response;
      if (firstSeconds < seconds) hear();
      return await read(replyOf(this.url, incoming, hear));
    } catch (error) {
      const problem = lost(this.url, error);
      if (problem.wrongUrl !== undefined) this.mistake = { message: problem.message, time: now() };
      return this.fetcher ? ofOwnFetch(problem) : problem;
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
  /** The number of different URLs. */
  readonly urls: number;
  private readonly all: Node[];

  constructor(urls: readonly string[], fetcher: ClientOptions["fetch"]) {
    this.all = urls.map((url) => new Node(url, fetcher));
    if (!this.all[0]) throw new TypeError("a client needs at least one URL");
    this.current = this.all[0];
    this.urls = new Set(urls).size;
    for (const node of this.urls > 1 ? this.all : []) {
      const others = this.all.filter((other) => other.url !== node.url);
      node.newSearch = (request) =>
        new Search(node, others, request, (found) => {
          found.isHeard = true;
          if (this.current === node) this.current = found;
        });
    }
  }

  /** Adds to a missing answer a recent mistake at another node, which may be the real cause. */
  explain(problem: Problem, since: number): Problem {
    if (problem.error !== "no_answer" || problem.wrongUrl !== undefined) return problem;
    const mistake = this.all.find((node) => node.mistake && node.mistake.time >= since)?.mistake;
    return mistake ? problem.with({ message: `${problem.message}; ${mistake.message}` }) : problem;
  }

  /** Goes on to the next node, unless another failure has already done so. */
  leave(node: Node): void {
    if (node !== this.current) return;
    this.current = this.all[(this.all.indexOf(node) + 1) % this.all.length] ?? node;
    this.current.isHeard = false;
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
