// Reads the streams of a client in the background, many on one connection.
//
// A request has a fixed set of streams, so one that joins makes the node run the others again. The
// streams of the client's own machine fill one group after another. Those of other machines are in
// named groups, whose lines name their machines. These are merged only when connections run out.
// A page has few connections, so there the streams of all machines share groups. Only watches of
// keys at different nodes need a group for each node.
//
// A node keeps changes of keys only from the first request for them. So a watch of keys stays at
// the node that has given it its position, until it fails there.

import { type ErrorLine, type Problem, lost, problemIn, problemOf } from "./answers.js";
import { type Machine, stamp } from "./machines.js";
import { type Node, type Nodes, type Reading, type Reply, type Request } from "./nodes.js";
import { headersFor } from "./nodes.js";
import type { Settings } from "./options.js";
import type { Senders } from "./order.js";
import { isBrowser, now } from "./platform.js";
import { Claim, REST_SECONDS, TURN_SECONDS } from "./tabs.js";
import { loginOf } from "./users.js";
import { decode, quote } from "./values.js";

// Each new stream makes the node run the others of its connection again.
const MAX_STREAMS = isBrowser ? 1024 : 128;
const MAX_REQUEST_LENGTH = 320 << 10;
const MAX_UNREAD_LENGTH = 4 << 20; // of a watch; then it pauses until its reader has caught up
const GATHER_SECONDS = 0.005; // for new streams to join the same request
const LINGER_SECONDS = 1; // before a request is replaced to drop streams, or despite a slow one
const UNMIXED_GROUPS = 8; // with so many connections, further tokens share them
const MIXED_SECONDS = 0.1; // the least life of a request of several tokens; see reconnect
const MAX_NAMED_STREAMS = isBrowser ? MAX_STREAMS : 256;
const NAMED_GROUPS = 8; // with so many connections, a new stream makes some of them merge
const SMALL_GROUPS = 4; // the least room for groups beside those that the streams would fill
const NAMED_LINGER_SECONDS = 10; // before a named request is replaced to drop a few of its streams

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
  /** The nodes at which it has failed since it was last served. */
  readonly failedAt = new Set<Node>();
  /** The node that serves a watch of keys. Other streams have none. */
  node: Node | undefined;
  wake = (): void => undefined;
  readonly length: number;
  private unread: Message[] = [];
  private unreadLength = 0;
  /** The messages before unread, the last one first. */
  private taken: Message[] = [];
  /** The position before the first unread message, while there is such a message. */
  private readUpTo: string | undefined;

  constructor(
    readonly machine: Machine,
    readonly kind: "follow" | "watch" | "watch_keys",
    readonly name: string,
    readonly args: string | undefined,
    readonly reading: Reading | undefined,
    public after: string | undefined,
  ) {
    this.length = this.line(undefined, !machine.isOwn).length;
  }

  get hasUnread(): boolean {
    return this.taken.length + this.unread.length > 0;
  }

  get isFull(): boolean {
    return this.unreadLength > MAX_UNREAD_LENGTH;
  }

  /** Records a message, whose text has a length. */
  put(message: Message, length: number): void {
    if (!this.hasUnread) this.readUpTo = this.after;
    if (this.lostFrom !== undefined) {
      const to = parseInt(message.id) - 1;
      this.unread.push({ ...message, event: "lost", from: Math.min(this.lostFrom, to), to });
      this.lostFrom = undefined;
    }
    this.after = message.id;
    this.isServed = true;
    if (this.failedAt.size > 0) this.failedAt.clear();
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
    const message = this.taken.pop();
    this.readUpTo = message?.id;
    return message;
  }

  /** Drops the unread messages, and lets the next request begin before them. */
  rewind(): void {
    const { readUpTo } = this;
    const first = this.take();
    if (!first) return;
    this.drop();
    this.after = readUpTo;
    if (!readUpTo && this.kind !== "follow") this.lostFrom = first.from ?? parseInt(first.id);
  }

  drop(): void {
    this.unread = [];
    this.taken = [];
    this.unreadLength = 0;
  }

  line(token: string | undefined, isNamed: boolean): string {
    const machine = isNamed ? this.machine.name : undefined;
    const rest = JSON.stringify({ ...this.reading, from: this.after, token, machine }).slice(1, -1);
    const args = this.args ? `,"args":${this.args}` : "";
    return `{"${this.kind}":${quote(this.name)}${args}${rest && `,${rest}`}}`;
  }
}

/** The streams that share a connection. It is mixed if they have several owners. */
interface Group {
  /** The newest token, with which the streams of a page go on. */
  token: string;
  /** That of all members. Undefined: it is named. */
  machine: Machine | undefined;
  /** The node that serves the group's watches of keys. */
  node?: Node;
  /** See Hub.merge. */
  credit: number;
  /** Each with its owner: the login on a page; the token on a server, where it may be forged. */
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
  /** The stamp of the request. */
  readonly sent: number;
  /** The number of members that the node has ended. */
  ended: number;
}

/** Connects streams. After a failure it detaches them, and their readers attach them again. */
export class Hub {
  private readonly groups = new Set<Group>();

  constructor(
    private readonly settings: Settings,
    private readonly nodes: Nodes,
    private readonly senders: Senders,
  ) {}

  areAllWrong(since: number): boolean {
    return this.nodes.areAllWrong(since);
  }

  attach(s: Subscription, token: string): void {
    this.senders.note(token);
    const owner = isBrowser ? loginOf(token) : token;
    const mayStay = s.node && !s.node.isDown && this.nodes.all.includes(s.node);
    if (s.kind === "watch_keys" && !mayStay) s.node = this.nodes.of(s.machine);
    const isNamed = !isBrowser && !s.machine.isOwn && this.mayName(s.node);
    const group = isNamed ? this.findNamed(s, owner) : this.find(s, owner);
    if (group.machine?.name !== s.machine.name) group.machine = undefined;
    this.groups.add(group);
    group.node ??= s.node;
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
    if (problem && group.connection) s.machine.noteError(group.connection.sent, problem);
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
      this.disband(group);
    } else {
      this.reconnect(group);
    }
  }

  /** Returns a group with room. It prefers one of the owner, as quotas count connections. */
  private find(s: Subscription, owner: string): Group {
    const node = s.node ?? this.nodes.of(s.machine);
    const mayMix = !isBrowser && node.mayMix && owner !== s.refused;
    const groups = [...this.groups].filter((g) => (g.node ?? node) === node &&
      (g.machine?.name === s.machine.name || (isBrowser && this.mayName(g.node ?? s.node))));
    const fits = (g: Group): boolean => hasRoom(g, s.length, [owner], mayMix);
    const own = groups.find((g) => hasOwner(g, owner) && fits(g));
    if (own) return own;
    const other = mayMix && groups.length >= UNMIXED_GROUPS ? groups.find(fits) : undefined;
    if (other) this.groups.delete(other); // attach adds it at the end, so the groups take turns
    return other ?? newGroup(s.machine);
  }

  /** Reports whether a node, by default any, takes a named group. */
  private mayName(node: Node | undefined): boolean {
    return node?.mayName ?? this.namingNodes().length > 0;
  }

  private namingNodes(): Node[] {
    return this.nodes.usable().filter((node) => node.mayName);
  }

  /** Returns a named group that is about to connect. A new one may take over others. */
  private findNamed(s: Subscription, owner: string): Group {
    const groups = [...this.groups].filter((g) => !g.machine);
    const filled = Math.floor(sizeOf(groups) / MAX_NAMED_STREAMS);
    const isShort = groups.length >= Math.max(NAMED_GROUPS, filled + SMALL_GROUPS);
    const mayMix = owner !== s.refused && this.namingNodes().every((node) => node.mayMix);
    const fits = (g: Group): boolean => g.node === s.node && hasRoom(g, s.length, [owner], mayMix);
    const due = groups.find((g) => !g.connection && (isShort || hasOwner(g, owner)) && fits(g));
    if (due) return due;
    return isShort ? this.merge(groups.filter(fits), s, owner, mayMix) : newGroup(undefined);
  }

  /**
   * Moves the streams of some groups, the oldest first, into a new one that has room for another.
   *
   * All groups gain the same credit, until one has as much as it has streams. That one moves, with
   * the newer ones. So a large group moves only after small ones have cost as much. This is
   * Greedy-Dual of Mathieu and others, "Competitive data-structure dynamization".
   */
  private merge(groups: Group[], s: Subscription, owner: string, mayMix: boolean): Group {
    const merged = newGroup(undefined);
    const gain = Math.max(0, Math.min(...groups.map((g) => g.members.size - g.credit)));
    let isDue = false;
    for (const group of groups) {
      group.credit += gain;
      isDue ||= group.credit >= group.members.size;
      const owners = [owner, ...group.members.values()];
      if (!isDue || !hasRoom(merged, s.length + group.length, owners, mayMix)) continue;
      for (const [member, its] of group.members) {
        merged.members.set(member, its);
        member.group = merged;
      }
      merged.length += group.length;
      group.members.clear();
      this.disband(group);
    }
    return merged;
  }

  private disband(group: Group): void {
    this.groups.delete(group);
    group.claim?.release();
    disconnect(group);
  }

  /** A named group avoids the nodes at which its streams have failed, and then busy ones. */
  private nodeFor(group: Group): Node {
    if (group.node) return group.node;
    if (group.machine) return this.nodes.of(group.machine);
    const naming = this.namingNodes();
    const ranked = (naming.length > 0 ? naming : this.nodes.usable()).map((node) => ({
      node,
      failures: [...group.members.keys()].filter((s) => s.failedAt.has(node)).length,
      load: Math.random() +
        sizeOf([...this.groups].filter((g) => g !== group && g.connection?.node === node)),
    }));
    return ranked.sort((a, b) => a.failures - b.failures || a.load - b.load)[0]?.node as Node;
  }

  /** Lets the next attempt of a stream go to another node. */
  private leave(node: Node, s: Subscription, problem: Problem): void {
    this.nodes.leave(node, s.machine, problem);
    s.node = undefined;
    if (s.failedAt.add(node).size < this.nodes.all.length) return;
    s.failedAt.clear();
    s.failedAt.add(node);
  }

  /**
   * Plans a new request for a group that has changed. The old one must answer or fail first, and
   * its slow streams get some time. Otherwise frequent changes would keep the client at a quiet
   * node, or a slow query from ever answering. A mixed request also gets some time, because the
   * next one counts in the quota of each of its users.
   */
  private reconnect(group: Group): void {
    const c = group.connection;
    if (c && !group.machine && !group.isDue) {
      const unwanted = c.members.length - c.ended - group.members.size;
      const isMost = unwanted >= group.members.size;
      if (unwanted > 0) this.plan(group, isMost ? LINGER_SECONDS : NAMED_LINGER_SECONDS);
      return;
    }
    if (c && group.machine && c.unheard.size === c.members.length) return;
    const mustRest = c && c.owner === undefined && now() < c.began + MIXED_SECONDS;
    const soon = mustRest ? MIXED_SECONDS : GATHER_SECONDS;
    this.plan(group, group.isDue && !c?.unheard.size ? soon : LINGER_SECONDS);
  }

  private plan(group: Group, seconds: number): void {
    if (group.timers.has(seconds)) return;
    group.timers.set(seconds, setTimeout(() => void this.connect(group), 1000 * seconds));
  }

  private async connect(group: Group): Promise<void> {
    const node = this.nodeFor(group);
    const isNamed = !group.machine;
    const members = [...group.members.keys()];
    const owners = new Set(group.members.values());
    const [owner] = owners.size === 1 ? owners : [];
    const unheard = new Set(members.keys());
    const limit = new AbortController();
    const behind = new Set(unheard);
    const [began, sent] = [now(), stamp()];
    const c: Connection = { node, members, owner, limit, unheard, behind, began, sent, ended: 0 };
    disconnect(group);
    group.connection = c;
    group.isDue = false;
    if (isBrowser) (group.claim ??= new Claim(() => this.giveWay(group))).renew(node.url);
    const request = this.request(group, owner);
    let problem = await node.send(request, c.limit.signal, async (reply) => {
      group.machine?.note({ sent, history: group.machine.historyIn(reply), mayLag: true });
      const isStream = reply.headers.get("Content-Type")?.startsWith("text/event-stream");
      if (reply.status !== 200 || !isStream) {
        // A proxy may want a token in the header.
        const isRefused = reply.status < 500 && ![408, 429].includes(reply.status);
        if (owner === undefined && isRefused) this.split(group, c, () => node.markUnmixed());
        const got = await problemOf(reply);
        if (c.limit.signal.aborted) return got;
        // It may also hide the path.
        if (isNamed && [403, 404, 405].includes(reply.status)) {
          this.split(group, c, () => node.markUnnamed());
        }
        return got;
      }
      await events(reply, (data) => {
        if (c.limit.signal.aborted) return;
        this.deliver(group, c, decode(data) as Message, data.length);
        if (!c.limit.signal.aborted) group.claim?.renew(node.url);
        this.giveWay(group);
      });
      return lost(reply.url, "the stream has ended");
    });
    if (c.limit.signal.aborted) return;
    // What a proxy says does not end a stream.
    if (problem.outcome === "unknown") problem = problem.with({ status: 0 });
    if (problem.isTransient || problem.wrongUrl !== undefined) {
      for (const s of group.members.keys()) this.leave(node, s, problem);
    }
    // The failure says nothing about another token that has joined since.
    for (const [s, its] of group.members) {
      this.detach(s, its === owner || c.members.includes(s) ? problem : undefined);
    }
  }

  /** Marks a node as unable to serve a request, whose streams connect again at once. */
  private split(group: Group, c: Connection, mark: () => void): void {
    mark();
    if (!c.limit.signal.aborted) for (const s of group.members.keys()) this.detach(s);
  }

  private request(group: Group, owner: string | undefined): Request {
    const { attempt, silence } = this.settings;
    const headers = headersFor(isBrowser ? group.token : owner ?? "", attempt);
    const lines = [...group.members].map(([s, its]) =>
      s.line(its === owner ? undefined : its, !group.machine));
    return {
      method: "POST", machine: group.machine?.path ?? "", path: "/streams", body: lines.join("\n"),
      headers, seconds: silence, firstSeconds: attempt + 1,
    };
  }

  private deliver(group: Group, c: Connection, message: Message, length: number): void {
    const hasChanged = group.isDue || group.members.size < c.members.length;
    if (c.unheard.delete(message.stream) && hasChanged) this.reconnect(group);
    const s = c.members[message.stream];
    if (s?.kind === "follow" || !s || ["alive", "end"].includes(message.event ?? "")) {
      c.behind.delete(message.stream);
    }
    if (message.event === "end") c.ended++;
    if (!s) return;
    if (message.event === "end") {
      const problem = problemIn(message as ErrorLine);
      problem.jitter = c.jitter ??= problem.jitter;
      if (problem.isTransient) this.leave(c.node, s, problem);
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

function newGroup(machine: Machine | undefined): Group {
  const [members, timers] = [new Map(), new Map()];
  return { machine, credit: 0, token: "", members, length: 0, isDue: false, timers };
}

const sizeOf = (groups: Group[]): number => groups.reduce((sum, g) => sum + g.members.size, 0);

const hasOwner = (group: Group, owner: string): boolean =>
  [...group.members.values()].includes(owner);

/** Reports whether streams with these owners, and this length in all, can join a group. */
function hasRoom(group: Group, length: number, added: string[], mayMix: boolean): boolean {
  const most = group.machine ? MAX_STREAMS : MAX_NAMED_STREAMS;
  if (group.members.size + added.length > most) return false;
  const owners = [...added, ...group.members.values()];
  const isMixed = owners.some((other) => other !== owners[0]);
  if (isMixed && (!mayMix || owners.includes(""))) return false; // no line can say "no token"
  const tokens = isMixed ? owners.reduce((sum, t) => sum + t.length + ',"token":""'.length, 0) : 0;
  return group.length + length + tokens <= MAX_REQUEST_LENGTH;
}

function disconnect(group: Group): void {
  for (const timer of group.timers.values()) clearTimeout(timer);
  group.timers.clear();
  group.connection?.limit.abort();
}

/** Passes on the data of each server-sent event that has any. */
async function events(reply: Reply, take: (data: string) => void): Promise<void> {
  let data = "";
  await reply.lines((lines) => {
    for (const line of lines) {
      if (line.startsWith("data: ")) data = line.slice("data: ".length);
      if (line) continue;
      if (data) take(data);
      data = "";
    }
  });
}
