// Reads the streams of a client in the background, many on one connection.

import { type ErrorLine, type Problem, lost, problemIn, problemOf } from "./answers.js";
import { type Node, type Nodes, type Reading, type Reply, type Request } from "./nodes.js";
import { headersFor, segment } from "./nodes.js";
import type { Settings } from "./options.js";
import { isBrowser } from "./platform.js";
import { decode, quote } from "./values.js";

// Each new stream makes the node run the others of its connection again.
const MAX_STREAMS = isBrowser ? 1024 : 128;
const MAX_REQUEST_LENGTH = 320 << 10;
const MAX_UNREAD_LENGTH = 4 << 20; // of a watch; then it pauses until its reader has caught up
const GATHER_SECONDS = 0.005; // for new streams to join the same request
const LINGER_SECONDS = 1; // before a request is replaced to drop streams, or despite a slow one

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
  unread: Message[] = [];
  unreadLength = 0;
  group: Group | undefined;
  /** It has had a message since it was attached. */
  isServed = false;
  /** Why it was detached. */
  problem: Problem | undefined;
  wake = (): void => undefined;
  readonly length: number;

  constructor(
    readonly kind: "follow" | "watch" | "watch_keys",
    readonly name: string,
    readonly args: string | undefined,
    readonly reading: Reading | undefined,
    public after: string | undefined,
  ) {
    this.length = this.line().length;
  }

  line(): string {
    const rest = JSON.stringify({ ...this.reading, from: this.after }).slice(1, -1);
    const args = this.args ? `,"args":${this.args}` : "";
    return `{"${this.kind}":${quote(this.name)}${args}${rest && `,${rest}`}}`;
  }
}

/** The streams that share a connection. */
interface Group {
  token: string;
  /** Its node is of version 0.5. */
  readonly isSingle: boolean;
  readonly members: Set<Subscription>;
  length: number;
  connection?: Connection;
  /** A member is not on the connection yet. */
  isDue: boolean;
  /** Each replaces the connection. They are found by their delay. */
  readonly timers: Map<number, ReturnType<typeof setTimeout>>;
}

/** A request. Its set of streams is fixed, so a change of the group replaces it. */
interface Connection {
  readonly node: Node;
  readonly members: (Subscription | undefined)[];
  readonly limit: AbortController;
  /** Streams that end together return together. */
  jitter?: number;
  /** The positions of the members that have had no message yet. */
  readonly unheard: Set<number>;
}

/** Connects streams. After a failure it detaches them, and their readers attach them again. */
export class Hub {
  private readonly groups = new Set<Group>();

  constructor(private readonly settings: Settings, private readonly nodes: Nodes) {}

  attach(s: Subscription, token: string): void {
    const isSingle = this.nodes.current.isOld;
    const hasRoom = (g: Group): boolean =>
      !isSingle && !g.isSingle && (isBrowser || g.token === token) &&
      g.members.size < MAX_STREAMS && g.length + s.length <= MAX_REQUEST_LENGTH;
    const group: Group = [...this.groups].find(hasRoom) ??
      { token, isSingle, members: new Set(), length: 0, isDue: false, timers: new Map() };
    this.groups.add(group);
    group.token = token; // the streams of a page go on with its newest
    group.members.add(s);
    group.length += s.length;
    s.group = group;
    s.isServed = false;
    group.isDue = true;
    this.reconnect(group);
  }

  detach(s: Subscription, problem?: Problem): void {
    const { group } = s;
    if (!group) return;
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
      disconnect(group);
    } else {
      this.reconnect(group);
    }
  }

  /**
   * Plans a new request for a group that has changed. The old one must answer or fail first, and
   * its slow streams get some time. Otherwise frequent changes would keep the client at a quiet
   * node, or a slow query from ever answering.
   */
  private reconnect(group: Group): void {
    const c = group.connection;
    if (c && c.unheard.size === c.members.length) return;
    const seconds = group.isDue && !c?.unheard.size ? GATHER_SECONDS : LINGER_SECONDS;
    if (group.timers.has(seconds)) return;
    group.timers.set(seconds, setTimeout(() => void this.connect(group), 1000 * seconds));
  }

  private async connect(group: Group): Promise<void> {
    const node = this.nodes.current;
    const members = [...group.members];
    const unheard = new Set(members.keys());
    const c: Connection = { node, members, limit: new AbortController(), unheard };
    disconnect(group);
    group.connection = c;
    group.isDue = false;
    const request = this.request(group, members);
    let problem = await node.send(request, c.limit.signal, async (reply) => {
      const isStream = reply.headers.get("Content-Type")?.startsWith("text/event-stream");
      if (reply.status !== 200 || !isStream) return problemOf(reply);
      await events(reply, (fields, data) => {
        const message = group.isSingle ? single(fields, data, request) : (decode(data) as Message);
        if (!c.limit.signal.aborted) this.deliver(group, c, message, data.length);
      });
      return lost(node.url, "the stream has ended");
    });
    if (c.limit.signal.aborted) return;
    if (group.isSingle) problem = problem.with({ lacksRoute: false });
    // What a proxy says does not end a stream.
    if (problem.outcome === "unknown") problem = problem.with({ status: 0 });
    if (problem.lacksRoute) node.markOld();
    else if (problem.isTransient) this.nodes.leave(node);
    for (const s of group.members) this.detach(s, problem);
  }

  private request(group: Group, members: Subscription[]): Request {
    const s = group.isSingle ? members[0] : undefined;
    const headers = headersFor(group.token, this.settings.attempt, s?.reading);
    const request = { method: "POST", headers, seconds: this.settings.silence };
    if (!s) return { ...request, path: "/streams", body: members.map((m) => m.line()).join("\n") };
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
    if (!s) return;
    if (message.event === "end") {
      const problem = problemIn(message as ErrorLine);
      problem.jitter = c.jitter ??= problem.jitter;
      if (problem.isTransient) this.nodes.leave(c.node);
      this.detach(s, problem);
      return;
    }
    s.after = message.id;
    s.isServed = true;
    if ([undefined, "lost", "refused"].includes(message.event)) {
      if (s.kind === "follow") s.unread.length = 0;
      else s.unreadLength += length;
      s.unread.push(message);
    }
    if (s.unreadLength > MAX_UNREAD_LENGTH) this.detach(s);
    s.wake();
  }
}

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
