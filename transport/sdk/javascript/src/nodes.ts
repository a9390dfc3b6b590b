// The nodes of a client, and requests to them.

import { Problem, lost, problemOf } from "./answers.js";
import { Choice, type History, historyIn } from "./histories.js";
import { type Address, type Host, hostOf } from "./hosts.js";
import { type Incoming, type Reply, isOnNode, replyOf, start } from "./http.js";
import { Leaders } from "./leaders.js";
import type { Machine } from "./machines.js";
import type { ClientOptions } from "./options.js";
import { ofOwnFetch } from "./outcomes.js";
import { delayOf, isUnreached, now, requestId } from "./platform.js";
import { SILENT_SECONDS, Search } from "./search.js";
import { type Signal, Stop, onAbort } from "./signals.js";
import { LARGE_LENGTH, Uploads } from "./uploads.js";

const RECHECK_SECONDS = 1; // between two probes of a node that is down
const PROBE_SECONDS = 2; // for the answer to one
const SHARED_SECONDS = 60; // for which an address counts as shared after its id has changed
const ALONE_SECONDS = 600; // after an address has refused a request of several users
const SPLIT_SECONDS = 60; // the same, for the streams of several tokens or machines
const LEADERLESS_ERRORS = ["unavailable", "timeout"];

type Fields = Record<string, string>;

export interface Request {
  method: string;
  /** Replaces the URL of the node. */
  url?: string;
  /** The path of the machine below /v1, and the rest. */
  machine: string;
  path: string;
  body?: string;
  headers: Fields;
  /** For how long the node may be quiet. */
  seconds: number;
  /** The time for the response to begin, if that is less. */
  firstSeconds?: number;
  /** Many users wait for it, so it gets no further time for its upload. */
  isShared?: boolean;
  /** Only a node of this history runs the request. */
  history?: string;
  /** See Outgoing. */
  mayConnect?: () => boolean;
}

export type { Reply };

/** One address of a URL: a node, a gateway, or a proxy in front of some. */
export class Node {
  /** It has answered since the client has turned to it, so it is not on a host that is down. */
  isHeard = false;
  /** When it has last had a problem with wrongUrl. */
  wrongAt = -Infinity;
  /** When its address has last failed to take a connection. */
  unreachedAt = -Infinity;
  /** The last failure to set up TLS or a proxy for it. */
  mistake: { readonly message: string; readonly time: number } | undefined;
  /** It has failed to answer, and has not answered a probe since. */
  isDown = false;
  /** As it has last stated it. */
  history: History | undefined;
  /** Its id in the cluster, as it has last stated it. Gateways state none. */
  raftId: string | undefined;
  /** Its last answer to a batch has said that it takes those of several users in one request. */
  hasBatches = false;
  /** See Outgoing. */
  wantsNewConnection = false;
  readonly uploads =
    new Uploads(async (signal, seconds) => !(await this.probe(signal, { seconds })).isSilence);
  private aloneUntil = 0;
  private sharedUntil = 0;
  private recheckAt = 0;
  private unnamedUntil = 0;
  private search: Search | undefined;
  private unmixedUntil = 0;

  /**
   * id is unique in the client, and url ends with /v1. address is undefined if the URL has no name,
   * or if fetch resolves that. newSearch returns undefined if there is no other node.
   */
  constructor(
    readonly id: number,
    readonly url: string,
    readonly address: Address | undefined,
    private readonly fetcher: ClientOptions["fetch"],
    private readonly newSearch: (node: Node, request: Request) => Search | undefined,
    private readonly choice: Choice,
  ) {}

  /** Whether it would refuse the client's requests, by its last answer. */
  get isStranger(): boolean {
    return this.choice.isStranger(this);
  }

  /** Whether several nodes answer at its address, as behind a load balancer. */
  get isShared(): boolean {
    return now() < this.sharedUntil;
  }

  /** Whether a request may state a machine's history. A proxy may allow a page no such header. */
  get takesHistory(): boolean {
    return this.history !== undefined || isOnNode(this.fetcher);
  }

  /** Returns the URL of a machine's path, and the address, for a message. */
  describe(path: string): string {
    const found = this.address?.found;
    return found ? `${this.url}${path} at ${found.address}` : this.url + path;
  }

  /** Whether the streams of a request may have their own tokens. A proxy may object. */
  get mayMix(): boolean {
    return now() >= this.unmixedUntil;
  }

  markUnmixed(): void {
    this.unmixedUntil = now() + SPLIT_SECONDS;
  }

  /** Whether the streams of a request may name their machines. A proxy may object. */
  get mayName(): boolean {
    return now() >= this.unnamedUntil;
  }

  markUnnamed(): void {
    this.unnamedUntil = now() + SPLIT_SECONDS;
  }

  /** Whether the batches of several users may share a request. */
  get mayShare(): boolean {
    return this.hasBatches && now() >= this.aloneUntil;
  }

  markAlone(): void {
    this.aloneUntil = now() + ALONE_SECONDS;
  }

  markDown(): void {
    if (!this.isDown) this.recheckAt = now() + RECHECK_SECONDS;
    this.isDown = true;
  }

  /** Probes a node that is down, if that is due. */
  async recheck(signal: Signal): Promise<void> {
    if (now() < this.recheckAt) return;
    this.recheckAt = Infinity;
    this.address?.host.refresh();
    const problem = await this.probe(signal);
    this.recheckAt = now() + RECHECK_SECONDS;
    if (!problem.isSilence && !this.isStranger) this.isDown = false;
  }

  /** Learns its id and history. Resolves to whether it has answered. */
  async identify(signal: Signal): Promise<boolean> {
    const [url, seconds] = [this.url.replace(/v1$/, "livez"), PROBE_SECONDS];
    const request = { method: "GET", url, machine: "", path: "", headers: {}, seconds };
    const isOfNode = await this.transfer(request, signal, async (reply) => {
      await reply.text();
      return reply.status === 200 && reply.headers.has("Raft-History");
    });
    if (isOfNode instanceof Problem) return false;
    return isOfNode || !(await this.probe(signal)).isSilence; // a proxy may pass only /v1
  }

  /** Sends an empty batch, which a node refuses by itself. */
  probe(signal: Signal, changes?: Partial<Request>): Promise<Problem> {
    const [headers, seconds] = [headersFor("", PROBE_SECONDS), PROBE_SECONDS];
    const request = { method: "POST", machine: "", path: "/batch", body: "", headers, seconds };
    return this.transfer({ ...request, ...changes }, signal, problemOf);
  }

  /** Sends a request that only a node of the client's cluster runs. */
  async send<T>(
    request: Request,
    signal: Signal,
    read: (reply: Reply) => Promise<T>,
    mayRepeat = true,
  ): Promise<T | Problem> {
    const { choice } = this;
    const history = choice.wantedAt(this);
    let [isStopped, isRefused] = [false, false];
    // The first lookup may show that the node is not the only one.
    const mayConnect = (): boolean => !(isStopped = choice.wantedAt(this) !== history);
    const isFirst = history === undefined && this.address && !this.address.found;
    const named = { ...request, history, mayConnect: isFirst ? mayConnect : undefined };
    const got = await this.sendOrMove<T | Problem>(named, signal, (reply) => {
      if (history === undefined) choice.learnFrom(this);
      else isRefused = reply.status === 421 && this.history?.id !== history;
      return isRefused ? problemOf(reply) : read(reply);
    });
    if (!(got instanceof Problem) || got.hasMoved) return got;
    if (isStopped) return this.send(request, signal, read);
    if (!isRefused) return got;
    if (mayRepeat && (await choice.accepts(this, signal))) {
      return this.send(request, signal, read, false);
    }
    const message = `${this.describe("")}: ${got.message}`;
    return got.with({ message, otherAddresses: choice.others });
  }

  /** Ends the request if this node is quiet, and another answers. */
  private sendOrMove<T>(
    request: Request,
    signal: Signal,
    read: (reply: Reply) => Promise<T>,
  ): Promise<T | Problem> {
    if (signal.aborted) return this.transfer(request, signal, read);
    this.address?.host.refresh();
    if (!this.search || this.search.hasEnded) this.search = this.newSearch(this, request);
    if (!this.search) return this.transfer(request, signal, read);
    const [search, limit, began] = [this.search, new Stop(), now()];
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
    return this.transfer(request, limit, hear).then((got) => {
      stop();
      search.remove(leave);
      const hasMoved = limit.aborted && !signal.aborted;
      return got instanceof Problem ? got.with({ hasMoved }) : got;
    });
  }

  /** Sends a request until the signal is aborted. Its errors, and those of read, are a Problem. */
  async transfer<T>(
    request: Request,
    signal: Signal,
    read: (reply: Reply) => Promise<T>,
  ): Promise<T | Problem> {
    const { method, machine, path, body, history, mayConnect } = request;
    const { seconds, firstSeconds = seconds } = request;
    if (signal.aborted) return lost(this.describe(machine), "the request was cancelled");
    const headers = history ? { ...request.headers, "Raft-History": history } : request.headers;
    const { address, wantsNewConnection } = this;
    if (body) this.wantsNewConnection = false;
    const outgoing =
      { method, path: machine + path, body, headers, address, mayConnect, wantsNewConnection };
    const { response, abort } = start(request.url ?? this.url, outgoing, this.fetcher);
    const quiet = Math.min(firstSeconds, seconds);
    let timer = setTimeout(abort, delayOf(quiet));
    const hear = (next = seconds): void => {
      clearTimeout(timer);
      timer = setTimeout(abort, delayOf(next));
    };
    const length = body?.length ?? 0;
    const isLarge = length >= LARGE_LENGTH && !request.isShared;
    const upload = this.uploads.add(length, isLarge, quiet, () => hear(quiet));
    if (signal.aborted) abort(); // the caller's own fetch has run meanwhile
    else signal.addEventListener("abort", abort);
    try {
      const incoming = await response;
      if (upload) this.uploads.remove(upload, incoming.status < 500);
      hear();
      this.learn(incoming);
      const got = await read(replyOf(this.describe(machine), incoming, hear));
      if (!(got instanceof Problem)) return got;
      if (got.status === 421) this.history ??= historyIn(got.message);
      if (got.wrongUrl !== undefined) this.wrongAt = now();
      return got;
    } catch (error) {
      const problem = lost(this.describe(machine), error);
      if (problem.wrongUrl !== undefined) {
        this.wrongAt = now();
        this.mistake = { message: problem.message, time: this.wrongAt };
      }
      if (this.address?.found && isUnreached(error) && !signal.aborted) {
        this.unreachedAt = now();
        const others = this.address.host.addresses.filter((other) => other !== this.address);
        problem.otherAddresses = others.length;
      }
      return this.fetcher ? ofOwnFetch(problem) : problem;
    } finally {
      abort(); // or the rest of the body would hold the connection
      if (upload) this.uploads.remove(upload, false);
      clearTimeout(timer);
      signal.removeEventListener("abort", abort);
    }
  }

  /** Records what a response says about the node. */
  private learn({ status, headers }: Incoming): void {
    const id = headers.get("Raft-History");
    if (!id && status >= 500) return; // a proxy may have answered for a node that is down
    const [after, earlier] = [headers.get("Raft-Continues"), headers.get("Raft-Earlier")];
    this.history = id ? { id, after, earlier } : undefined;
    const raftId = headers.get("Raft-Node") ?? undefined;
    if (raftId && this.raftId && raftId !== this.raftId) this.sharedUntil = now() + SHARED_SECONDS;
    this.raftId = raftId;
  }
}

type Addresses = readonly (Address | undefined)[];

const NO_ADDRESSES = [undefined];

/** A URL of the client, with a node for each of its addresses. */
interface Endpoint {
  readonly url: string;
  /** Undefined if the URL has no name, or if fetch resolves that. */
  readonly host: Host | undefined;
  /** Those of the host from which nodes were made. */
  addresses: Addresses;
  nodes: readonly Node[];
}

/**
 * Chooses the node for each machine. The client's own machine stays with the current node until
 * that fails. Other machines are spread over the nodes that are not down. A node that gives no
 * answer is down for all machines; an error that it reports moves only that machine.
 *
 * Each address of a name is a node. Until its first lookup, a URL has one node, which then takes
 * the first address. A URL that fetch resolves stays one node.
 */
export class Nodes {
  readonly leaders: Leaders;
  private readonly endpoints: readonly Endpoint[];
  private nodes: readonly Node[] = [];
  private current: Node;
  private lastId = 0;
  private readonly choice: Choice;

  constructor(
    urls: readonly string[],
    private readonly fetcher: ClientOptions["fetch"],
    private readonly closed: AbortSignal,
  ) {
    this.choice = new Choice(() => (isOnNode(fetcher) ? this.all : []), closed);
    this.leaders = new Leaders(this, closed);
    this.endpoints = [...new Set(urls)].map((url) =>
      ({ url, host: isOnNode(fetcher) ? hostOf(url) : undefined, addresses: [], nodes: [] }));
    const [first] = this.all;
    if (!first) throw new TypeError("a client needs at least one URL");
    this.current = first;
  }

  get all(): readonly Node[] {
    this.update();
    return this.nodes;
  }

  /** Returns the node for the next request of a machine, unless that goes to the leader. */
  of({ isOwn, place }: Machine): Node {
    const { all } = this;
    if (isOwn) return this.current;
    const [usable, home] = [this.usable(), all[place % all.length] as Node];
    if (usable.includes(home)) return home;
    return usable[Math.floor(place / all.length) % usable.length] as Node;
  }

  /** Returns the node for the stale and bounded reads of a machine. */
  ofLocalReads(machine: Machine): Node {
    if (machine.isOwn || this.endpoints.length === 1) return this.of(machine);
    const usable = this.usable();
    return usable[machine.skips % usable.length] as Node;
  }

  /** Reports whether there is another node, or a lookup may be about to find one. */
  hasOthers(node: Node): boolean {
    const { all } = this;
    return all.length > 1 || all[0] !== node || node.address?.host.mayChange === true;
  }

  /** Reports whether each URL has been wrong at all addresses that take connections. */
  areAllWrong(since: number): boolean {
    this.update();
    return this.endpoints.every(({ nodes }) => nodes.some((node) => node.wrongAt >= since) &&
      nodes.every((node) => Math.max(node.wrongAt, node.unreachedAt) >= since));
  }

  /** Returns the nodes that are not down, or else all. It probes those that are down. */
  usable(): readonly Node[] {
    const up = this.all.filter((node) => !node.isDown);
    for (const node of this.all) if (node.isDown) void node.recheck(this.closed);
    return up.length > 0 ? up : this.all;
  }

  /** Adds to a missing answer a recent mistake at another node, which may be the real cause. */
  explain(problem: Problem, since: number): Problem {
    if (problem.error !== "no_answer" || problem.wrongUrl !== undefined) return problem;
    const mistake = this.all.find((node) => node.mistake && node.mistake.time >= since)?.mistake;
    return mistake ? problem.with({ message: `${problem.message}; ${mistake.message}` }) : problem;
  }

  /** Moves a machine to another node, unless another failure has already done so. */
  leave(node: Node, machine: Machine, problem: Problem, isOfLocalRead = false): void {
    if (problem.wasIdle) return;
    if (LEADERLESS_ERRORS.includes(problem.error)) node.wantsNewConnection = true;
    this.leaders.leave(node, machine, problem);
    node.address?.host.doubt();
    const isDown = (problem.isSilence || problem.error === "other_history") && this.all.length > 1;
    if (isDown) node.markDown();
    if (isDown || machine.isOwn) this.advance(node);
    if (machine.isOwn) return;
    if (isOfLocalRead && this.ofLocalReads(machine) === node) machine.skips++;
    for (let n = this.all.length; n > 0 && this.of(machine) === node; n--) machine.place++;
  }

  private advance(node: Node): void {
    const { all } = this;
    if (node !== this.current) return;
    this.current = all[(all.indexOf(node) + 1) % all.length] ?? node;
    this.current.isHeard = false;
  }

  /** Follows the lookups. The requests under way at an address that is gone go on. */
  private update(): void {
    for (const endpoint of this.endpoints) {
      const addresses = endpoint.host?.addresses ?? NO_ADDRESSES;
      if (addresses !== endpoint.addresses) this.setAddresses(endpoint, addresses);
    }
  }

  private setAddresses(endpoint: Endpoint, addresses: Addresses): void {
    const { url, nodes: old } = endpoint;
    const nodes = addresses.map((address) =>
      old.find((node) => node.address === address) ??
      new Node(++this.lastId, url, address, this.fetcher, this.newSearch, this.choice));
    Object.assign(endpoint, { addresses, nodes });
    this.nodes = this.endpoints.flatMap((each) => each.nodes);
    if (old.includes(this.current) && !nodes.includes(this.current)) {
      this.current = nodes.find((node) => !node.isDown) ?? (nodes[0] as Node);
    }
  }

  private readonly newSearch = (node: Node, request: Request): Search | undefined => {
    if (!this.hasOthers(node)) return undefined;
    return new Search(node, () => this.all, request, (found) => {
      found.isHeard = true;
      found.isDown = false;
      if (found === node) return;
      node.markDown();
      node.address?.host.doubt();
      if (this.all.includes(found) && this.current === node) this.current = found;
    });
  };
}

/** Returns the URL of a node with /v1. On a page, fetch takes a relative url. */
export function baseUrl(given: unknown, fetcher: ClientOptions["fetch"]): string {
  const url = given instanceof URL ? given.href : given;
  if (typeof url !== "string") {
    throw new TypeError(`a client needs a URL or an array of URLs, got ${typeof url}`);
  }
  const isOnPage = !isOnNode(fetcher) && typeof location !== "undefined";
  const fault = faultOf(url, isOnPage && !/^[\w.-]+:/.test(url));
  if (fault) throw new TypeError(`${fault}, got "${url.replace(/^(\w+:\/\/)?[^]*@/, "$1***@")}"`);
  return `${url.replace(/\/$/, "")}/v1`;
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

export function headersFor(token: string, attempt: number): Fields {
  const headers: Fields = { "Raft-Timeout": duration(attempt), "X-Request-Id": requestId() };
  if (token) headers.Authorization = `Bearer ${token}`;
  return headers;
}
