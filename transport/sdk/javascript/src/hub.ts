// Reads the streams of a client in the background, many on one connection.

import { type ErrorLine, type Problem, lost, problemIn, problemOf } from "./answers.js";
import { type Node, type Nodes, type Reading, type Reply, type Request } from "./nodes.js";
import { headersFor, segment } from "./nodes.js";
import type { Settings } from "./options.js";
import { isBrowser, now } from "./platform.js";
import { Claim, REST_SECONDS, TURN_SECONDS } from "./tabs.js";
import { userOf } from "./users.js";
import { decode, quote } from "./values.js";

// Each new stream makes the node run the others of its connection again.
const MAX_STREAMS = isBrowser ? 1024 : 128;
const MAX_REQUEST_LENGTH = 320 << 10;
const MAX_UNREAD_LENGTH = 4 << 20; // of a watch; then it pauses until its reader has caught up
const GATHER_SECONDS = 0.005; // for new streams to join the same request
const LINGER_SECONDS = 1; // before a request is replaced to drop streams, or despite a slow one
const UNMIXED_GROUPS = 8; // with so many connections, further tokens share them
const MIXED_SECONDS = 0.1; // the least life of a request of several tokens; see reconnect

/** The data of an event of POST /v1/streams. */
export interface Message extends Partial<ErrorLine> {
  stream: number;
  id: string;
  event?: string;
  value?: unknown;
  from?: number;
  to?: number;
}

/** A stream and what its reader has yet to take. */
export class Subscription {
  group: Group | undefined;
  /** It has had a message since it was attached. */
  isServed = false;
  /** Why it was detached. */
  problem: Problem | undefined;
  /** An owner that a node has refused. It is tried alone, or each attempt would restart others. */
  refused: string | undefined;
  /** The first entry whose events a watch without a position may have missed. */
  lostFrom: number | undefined;
  wake = (): void => undefined;
  readonly length: number;
  private unread: Message[] = [];
  private unreadLength = 0;
  /** The messages before unread, the last one first. */
  private taken: Message[] = [];

  constructor(
    readonly kind: "follow" | "watch" | "watch_keys",
    readonly name: string,
    readonly args: string | undefined,
    readonly reading: Reading | undefined,
    public after: string | undefined,
  ) {
    this.length = this.line().length;
  }

  get hasUnread(): boolean {
    return this.taken.length + this.unread.length > 0;
  }

  get isFull(): boolean {
    return this.unreadLength > MAX_UNREAD_LENGTH;
  }

  /** Records a message, whose text has a length. */
  put(message: Message, length: number): void {
    if (this.lostFrom !== undefined) {
      const to = parseInt(message.id) - 1;
      this.unread.push({ ...message, event: "lost", from: Math.min(this.lostFrom, to), to });
      this.lostFrom = undefined;
    }
    this.after = message.id;
    this.isServed = true;
    if (![undefined, "lost", "refused"].includes(message.event)) return;
    if (this.kind === "follow") this.unread.length = 0;
    else this.unreadLength += length;
    this.unread.push(message);
  }

  take(): Message | undefined {
    if (this.taken.length === 0) {
      this.taken = this.unread.splice(0).reverse();
      this.unreadLength = 0;
    }
    return this.taken.pop();
  }

  drop(): void {
    this.unread = [];
    this.taken = [];
  }

  line(token?: string): string {
    const rest = JSON.stringify({ ...this.reading, from: this.after, token }).slice(1, -1);
    const args = this.args ? `,"args":${this.args}` : "";
    return `{"${this.kind}":${quote(this.name)}${args}${rest && `,${rest}`}}`;
  }
}

/** The streams that share a connection. It is mixed if they have several owners. */
interface Group {
  /** The newest token, with which the streams of a page go on. */
  token: string;
  /** Its node is of version 0.5. */
  readonly isSingle: boolean;
  /** Each with its owner: the user on a page, and the token on a server, where it may be forged. */
  readonly members: Map<Subscription, string>;
  length: number;
  connection?: Connection;
  /** On a page, its place among the streams of all tabs. */
  claim?: Claim;
  /** A member is not on the connection yet. */
  isDue: boolean;
  /** Each replaces the connection. They are found by their delay. */
  readonly timers: Map<number, ReturnType<typeof setTimeout>>;
}

/** A request. Its set of streams is fixed, so a change of the group replaces it. */
interface Connection {
  readonly node: Node;
  readonly members: (Subscription | undefined)[];
  /** The owner of all members. Undefined: each line has its own token. */
  readonly owner: string | undefined;
  readonly limit: AbortController;
  /** Streams that end together return together. */
  jitter?: number;
  /** The positions of the members that have had no message yet. */
  readonly unheard: Set<number>;
  /** The positions of the members for which the node may have more at once. */
  readonly behind: Set<number>;
  readonly began: number;
}

/** Connects streams. After a failure it detaches them, and their readers attach them again. */
export class Hub {
  private readonly groups = new Set<Group>();

  constructor(private readonly settings: Settings, private readonly nodes: Nodes) {}

  /** The number of different URLs. */
  get urls(): number {
    return this.nodes.urls;
  }

  attach(s: Subscription, token: string): void {
    const isSingle = this.nodes.current.isOld;
    const owner = isBrowser ? userOf(token) : token;
    const group: Group = this.find(s, owner) ??
      { token, isSingle, members: new Map(), length: 0, isDue: false, timers: new Map() };
    this.groups.add(group);
    group.token = token;
    group.members.set(s, owner);
    group.length += s.length;
    s.group = group;
    s.isServed = false;
    group.isDue = true;
    this.reconnect(group);
  }

  detach(s: Subscription, problem?: Problem): void {
    const { group } = s;
    if (!group) return;
    if (problem?.status === 401) s.refused = group.members.get(s);
    group.members.delete(s);
    group.length -= s.length;
    s.group = undefined;
    s.problem = problem;
    s.wake();
    const members = group.connection?.members ?? [];
    // It gets nothing more from this connection, even if it joins the group again.
    if (members.includes(s)) members[members.indexOf(s)] = undefined;
    if (group.members.size === 0) {
      this.groups.delete(group);
      group.claim?.release();
      disconnect(group);
    } else {
      this.reconnect(group);
    }
  }

  /** Returns a group with room. It prefers one of the owner, as quotas count connections. */
  private find(s: Subscription, owner: string): Group | undefined {
    if (this.nodes.current.isOld) return undefined;
    const mayMix = !isBrowser && this.nodes.current.mayMix && owner !== s.refused;
    const groups = [...this.groups];
    const fits = (g: Group): boolean => hasRoom(g, s.length, owner, mayMix);
    const own = groups.find((g) => [...g.members.values()].includes(owner) && fits(g));
    if (own || !mayMix || groups.length < UNMIXED_GROUPS) return own;
    const other = groups.find(fits);
    if (other) this.groups.delete(other); // attach adds it at the end, so the groups take turns
    return other;
  }

  /**
   * Plans a new request for a group that has changed. The old one must answer or fail first, and
   * its slow streams get some time. Otherwise frequent changes would keep the client at a quiet
   * node, or a slow query from ever answering. A mixed request also gets some time, because the
   * next one counts in the quota of each of its users.
   */
  private reconnect(group: Group): void {
    const c = group.connection;
    if (c && c.unheard.size === c.members.length) return;
    const mustRest = c && c.owner === undefined && now() < c.began + MIXED_SECONDS;
    const soon = mustRest ? MIXED_SECONDS : GATHER_SECONDS;
    this.plan(group, group.isDue && !c?.unheard.size ? soon : LINGER_SECONDS);
  }

  private plan(group: Group, seconds: number): void {
    if (group.timers.has(seconds)) return;
    group.timers.set(seconds, setTimeout(() => void this.connect(group), 1000 * seconds));
  }

  private async connect(group: Group): Promise<void> {
    const node = this.nodes.current;
    const members = [...group.members.keys()];
    const owners = new Set(group.members.values());
    const [owner] = owners.size === 1 ? owners : [];
    const unheard = new Set(members.keys());
    const limit = new AbortController();
    const behind = new Set(unheard);
    const c: Connection = { node, members, owner, limit, unheard, behind, began: now() };
    disconnect(group);
    group.connection = c;
    group.isDue = false;
    if (isBrowser) (group.claim ??= new Claim(() => this.giveWay(group))).renew(node.url);
    const request = this.request(group, owner);
    let problem = await node.send(request, c.limit.signal, async (reply) => {
      const isStream = reply.headers.get("Content-Type")?.startsWith("text/event-stream");
      if (reply.status !== 200 || !isStream) {
        // Version 0.6 wants a token in the header, as may a proxy.
        const isRefused = reply.status < 500 && ![408, 429].includes(reply.status);
        if (owner === undefined && isRefused) this.unmix(group, c);
        return problemOf(reply);
      }
      await events(reply, (fields, data) => {
        const message = group.isSingle ? single(fields, data, request) : (decode(data) as Message);
        if (owner === undefined && refusesToken(message)) this.unmix(group, c);
        if (c.limit.signal.aborted) return;
        this.deliver(group, c, message, data.length);
        if (!c.limit.signal.aborted) group.claim?.renew(node.url);
        this.giveWay(group);
      });
      return lost(node.url, "the stream has ended");
    });
    if (c.limit.signal.aborted) return;
    if (group.isSingle) problem = problem.with({ lacksRoute: false });
    // What a proxy says does not end a stream.
    if (problem.outcome === "unknown") problem = problem.with({ status: 0 });
    if (problem.lacksRoute) node.markOld();
    else if (problem.isTransient || problem.wrongUrl !== undefined) this.nodes.leave(node);
    // The failure says nothing about another token that has joined since.
    for (const [s, its] of group.members) {
      this.detach(s, its === owner || c.members.includes(s) ? problem : undefined);
    }
  }

  /** Lets the streams of a mixed request connect again at once, each with its own token. */
  private unmix(group: Group, c: Connection): void {
    c.node.markUnmixed();
    if (!c.limit.signal.aborted) for (const s of group.members.keys()) this.detach(s);
  }

  private request(group: Group, owner: string | undefined): Request {
    const [s] = group.isSingle ? group.members.keys() : [];
    const token = isBrowser ? group.token : owner ?? "";
    const headers = headersFor(token, this.settings.attempt, s?.reading);
    const request = { method: "POST", headers, seconds: this.settings.silence };
    if (!s) {
      const lines = [...group.members].map(([m, its]) => m.line(its === owner ? undefined : its));
      const body = lines.join("\n");
      return { ...request, path: "/streams", body, firstSeconds: this.settings.attempt + 1 };
    }
    if (s.after) headers["Last-Event-ID"] = s.after;
    if (s.kind === "follow") {
      return { ...request, path: `/queries/${segment(s.name)}?follow`, body: s.args };
    }
    const path = `/${s.kind.replace("_", "-")}/${encodeURIComponent(s.name)}`;
    return { ...request, method: "GET", path };
  }

  private deliver(group: Group, c: Connection, message: Message, length: number): void {
    const hasChanged = group.isDue || group.members.size < c.members.length;
    if (c.unheard.delete(message.stream) && hasChanged) this.reconnect(group);
    const s = c.members[message.stream];
    if (s?.kind === "follow" || !s || ["alive", "end"].includes(message.event ?? "")) {
      c.behind.delete(message.stream);
    }
    if (!s) return;
    if (message.event === "end") {
      const problem = problemIn(message as ErrorLine);
      problem.jitter = c.jitter ??= problem.jitter;
      if (problem.isTransient) this.nodes.leave(c.node);
      this.detach(s, problem);
      return;
    }
    s.put(message, length);
    if (s.isFull) this.detach(s);
    s.wake();
  }

  /** Ends a request that has caught up, if other tabs need the connection, and plans the next. */
  private giveWay(group: Group): void {
    const { claim, connection: c } = group;
    if (!claim || !c || c.limit.signal.aborted || claim.mayStay) return;
    const isDone = c.behind.size === 0 || (c.unheard.size === 0 && now() > c.began + TURN_SECONDS);
    if (!isDone && !claim.isAsleep) return;
    disconnect(group);
    group.connection = undefined;
    this.plan(group, group.isDue ? GATHER_SECONDS : REST_SECONDS);
  }
}

function hasRoom(group: Group, length: number, owner: string, mayMix: boolean): boolean {
  if (group.isSingle || group.members.size >= MAX_STREAMS) return false;
  const owners = [owner, ...group.members.values()];
  const isMixed = owners.some((other) => other !== owner);
  if (isMixed && (!mayMix || owners.includes(""))) return false; // no line can say "no token"
  const tokens = isMixed ? owners.reduce((sum, t) => sum + t.length + ',"token":""'.length, 0) : 0;
  return group.length + length + tokens <= MAX_REQUEST_LENGTH;
}

/** Reports whether a message is the answer of version 0.6 to a line with a token. */
const refusesToken = ({ event, message = "" }: Message): boolean =>
  event === "end" && message.includes('cannot have "token"');

function disconnect(group: Group): void {
  for (const timer of group.timers.values()) clearTimeout(timer);
  group.timers.clear();
  group.connection?.limit.abort();
}

type Fields = Map<string, string>;

/** Passes on each server-sent event that has data. */
async function events(reply: Reply, take: (fields: Fields, data: string) => void): Promise<void> {
  const fields: Fields = new Map();
  await reply.lines((lines) => {
    for (const line of lines) {
      const colon = line.indexOf(": ");
      if (colon > 0) fields.set(line.slice(0, colon), line.slice(colon + 2));
      if (line) continue;
      const data = fields.get("data");
      if (data) take(fields, data);
      fields.clear();
    }
  });
}

/** Converts an event of a request for one stream. */
function single(fields: Fields, text: string, request: Request): Message {
  const data = decode(text) as Partial<Message>;
  const [id, event] = [fields.get("id"), fields.get("event")];
  if (id === undefined) {
    const status = data.error === "unauthenticated" ? 401 : 403;
    return { ...data, stream: 0, id: "", event: "end", status };
  }
  const isOfWatch = event === undefined && request.method === "GET";
  return { ...(isOfWatch ? { value: data } : data), stream: 0, id, event };
}
