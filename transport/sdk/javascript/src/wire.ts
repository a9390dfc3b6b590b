// The requests for calls: sessions and batches, and the requests about machines.

import type { Answer, ErrorLine, Result } from "./answers.js";
import { Problem, problemIn, problemOf } from "./answers.js";
import { Caller } from "./caller.js";
import type { Leaders } from "./leaders.js";
import { type Machine, type Origin, stamp } from "./machines.js";
import type { Node, Reading, Reply, Request } from "./nodes.js";
import { checkedName, duration, headersFor, segment } from "./nodes.js";
import type { Sequence } from "./order.js";
import { ofBatch } from "./outcomes.js";
import { type Moment, now } from "./platform.js";
import { Session, type Ticket } from "./sessions.js";
import type { Signal } from "./signals.js";
import { remembered } from "./users.js";
import { decode, quote } from "./values.js";

// The member with the result, for each method of a request about a machine.
const MANAGED: Record<string, string> = { PUT: "created", GET: "id", DELETE: "dropped" };

/** Reports whether a status says nothing about the route of the request. */
function mayPass(status: number): boolean {
  const isOutage = status >= 500 && status !== 501;
  return isOutage || [408, 421, 429].includes(status);
}

/** The calls of one token in a request. They agree in their session. */
export interface Part {
  readonly token: string;
  readonly calls: Call[];
  /** See Flight. */
  readonly after: number;
}

type Deliver = (position: number, answer: Answer) => void;

/** The answer that opens a session. */
interface Opened {
  session?: unknown;
  idle_ms: number;
  keep_ms?: number;
  window: number;
  ordered?: boolean;
}

/**
 * A command, a query, or the wait for a command to be worth sending again. The kind manage is a
 * request about the machine itself. Its name is the method of HTTP, and its args are the body of a
 * PUT, or the id for a DELETE.
 */
export class Call {
  caller = new Caller();
  key: string | undefined;
  ticket: Ticket | undefined;
  /** That in which a command has its place. */
  sequence: Sequence | undefined;
  /** Undefined if it does not wait. */
  waitUntil: number | undefined;
  /** outcomes.ts keeps these three. */
  mayBeApplied = false;
  wasPutOff = false;
  /** When the first attempt that may have been applied was sent, or else the last one. */
  sent: Moment | undefined;
  /** How often it has arrived before the command that it must follow. */
  timesEarly = 0;
  /** The most calls that may be in its request. */
  maxBatch = Infinity;
  /** A request that it has shared with other users has failed, so it shares no other. */
  isAlone = false;
  /** Its last request was answered with 401. */
  wasRejected = false;
  /** Why it cannot be sent. A withdrawal then uses up its ticket, or gets its first result. */
  obstacle: Problem | undefined;
  /** The history of the machine from which its at_least comes. */
  readonly history: string | undefined;
  private readonly head: string;

  constructor(
    readonly machine: Machine,
    readonly kind: "command" | "query" | "await" | "manage",
    readonly name: string,
    readonly args: string,
    readonly reading?: Reading,
  ) {
    this.head = `{"${kind}":${quote(checkedName(name))},"args":`;
    this.history = reading?.at_least ? machine.historyOf(reading.at_least) : undefined;
  }

  /** Whether any node answers it from its own state. */
  get isLocal(): boolean {
    return this.reading?.read === "stale" || this.reading?.read === "bounded";
  }

  /** Whether it changes anything, and so may end as Unknown. */
  get isChange(): boolean {
    return this.kind === "command" || (this.kind === "manage" && this.name !== "GET");
  }

  /** The seconds that are left of its wait. */
  get wait(): number {
    return this.waitUntil === undefined ? 0 : Math.max(0.001, this.waitUntil - now());
  }

  line(): string {
    if (this.ticket && this.obstacle) return `{"command":"@withdraw","seq":${this.ticket.seq}}`;
    let text = this.head + this.args;
    if (this.ticket) text += `,"seq":${this.ticket.seq}`;
    if (this.key !== undefined) text += `,"key":${quote(this.key)}`;
    if (this.kind === "await") text += `,"wait":"${duration(this.wait)}"`;
    else if (this.waitUntil !== undefined) text += ',"may_wait":true';
    return this.reading ? `${text},${JSON.stringify(this.reading).slice(1)}` : `${text}}`;
  }

  /** Records that nobody will ask for its result again. */
  settle(): void {
    this.ticket?.session.settle(this.ticket.seq);
    this.ticket = this.obstacle = undefined;
  }
}

/** Sends requests to a node for one machine, with a token, until a signal is aborted. */
export class Exchange {
  /** Of the last response. */
  origin: Origin = { sent: 0 };

  constructor(
    readonly node: Node,
    readonly machine: Machine,
    readonly token: string,
    private readonly attempt: number,
    private readonly signal: Signal,
    private readonly leaders: Leaders,
  ) {}

  /** Asks for an ordered session. */
  openSession(replaces: Session | undefined): Promise<Session | Problem> {
    const body = JSON.stringify({ replaces: replaces?.name, ordered: true });
    return this.send(this.request("/sessions", body), false, async (reply) => {
      if (reply.status !== 200) return problemOf(reply);
      const opened = JSON.parse(await reply.text()) as Opened;
      if (typeof opened.session !== "string") return problemOf(reply);
      // A proxy may drop the header with the history.
      const history = this.origin.history ?? /\.([0-9a-f]{16})$/.exec(opened.session)?.[1];
      this.machine.note({ sent: this.origin.sent, history });
      const [idle, keep] = [opened.idle_ms / 1000, (opened.keep_ms ?? opened.idle_ms) / 1000];
      return new Session(opened.session, idle, opened.window, opened.ordered, keep);
    });
  }

  /** Resolves to whether the node has answered. */
  async closeSession(session: Session): Promise<boolean> {
    const request = { ...this.request(`/sessions/${segment(session.name)}`), method: "DELETE" };
    const answer = await this.node.send(request, this.signal, (reply) => reply.text());
    return typeof answer === "string";
  }

  /** Delivers answers as they arrive. The calls agree in history and isLocal. */
  batch(part: Part, deliver: Deliver): Promise<Problem | undefined> {
    const { calls } = part;
    const wait = calls[0]?.kind === "await" ? Math.max(...calls.map((call) => call.wait)) : 0;
    const request = this.request("/batch", linesOf(part, false), wait);
    return this.sendCalls(request, calls[0] as Call, deliver, async (reply) =>
      ofBatch(await problemOf(reply)).with({ calls: calls.length }));
  }

  /**
   * Is batch for the parts of several users, by an exchange without a token. A refusal of the whole
   * request concerns no user, so it becomes a problem with isOfSharing.
   */
  async batches(parts: readonly Part[], deliver: Deliver): Promise<Problem | undefined> {
    const body = parts.map((part) => linesOf(part, true)).join("\n");
    const request = { ...this.request("/batches", body), isShared: true };
    let [isRefused, isCrowded] = [false, false];
    const first = parts[0]?.calls[0] as Call;
    const got = await this.sendCalls(request, first, deliver, async (reply) => {
      const problem = await problemOf(reply);
      isRefused = !mayPass(reply.status);
      isCrowded = reply.status === 429 || problem.error === "busy"; // perhaps with strangers
      return ofBatch(problem);
    });
    if (got?.isRedirect) isRefused = true;
    if (isRefused) this.node.markAlone();
    const mustGoAlone = isRefused || isCrowded;
    if (!got || !mustGoAlone) return got;
    // The message of the refusal may quote the line of another user.
    const message = `a shared request was refused: ${got.error}`;
    return new Problem("no_answer", message, got.outcome).with({ isOfSharing: true });
  }

  /** Sends lines of calls that are like one call. refuse reads a response that has no answers. */
  private sendCalls(
    request: Request,
    { history, isLocal }: Call,
    deliver: Deliver,
    refuse: (reply: Reply) => Promise<Problem>,
  ): Promise<Problem | undefined> {
    if (history && this.node.takesHistory) request.headers["Raft-Machine-History"] = history;
    return this.send(request, isLocal, async (reply) => {
      const isBatch = reply.headers.get("Content-Type")?.startsWith("application/x-ndjson");
      if (reply.status !== 200 || !isBatch) return refuse(reply);
      this.node.hasBatches = reply.headers.get("Raft-Batches") === "1";
      await reply.lines((lines) => {
        for (const text of lines.filter(Boolean)) {
          const line = decode(text) as { call: number } & (Result | ErrorLine);
          if ("error" in line) deliver(line.call, problemIn(line));
          else if ("value" in line) deliver(line.call, line);
        }
      });
      return undefined;
    });
  }

  /** Creates, finds or drops a machine. */
  manage({ name: method, args, key }: Call): Promise<Answer> {
    const path = method === "DELETE" ? `?id=${encodeURIComponent(args)}` : "";
    const machine = `/machines/${this.machine.name}`;
    const request = { ...this.request(path, method === "PUT" ? args : undefined), method, machine };
    if (key !== undefined) request.headers["Idempotency-Key"] = key;
    return this.node.send<Answer>(request, this.signal, async (reply) => {
      if (reply.status === 200 || reply.status === 201) {
        const answer = JSON.parse(await reply.text()) as Record<string, unknown>;
        const value = answer[MANAGED[method] ?? ""];
        if (value === undefined) throw new Error("the answer is not that of a node");
        return { value };
      }
      return problemOf(reply);
    });
  }

  /** Sends a request, and records what the response says about the machine. */
  private async send<T>(
    request: Request,
    isLocal: boolean,
    read: (reply: Reply) => Promise<T>,
  ): Promise<T | Problem> {
    const [{ node, machine }, sent] = [this, stamp()];
    const got = await node.send(request, this.signal, (reply) => {
      const mayLag = isLocal || reply.status !== 200;
      machine.note((this.origin = { sent, history: machine.historyIn(reply), mayLag }));
      const leader = reply.headers.get("Raft-Leader");
      if (leader) this.leaders.note(machine, node, leader);
      return read(reply);
    });
    if (got instanceof Problem) machine.noteError(sent, got);
    return got;
  }

  private request(path: string, body?: string, wait = 0) {
    const headers = headersFor(this.token, this.attempt);
    const machine = this.machine.path;
    return { method: "POST", machine, path, body, headers, seconds: this.attempt + 1 + wait };
  }
}

const quoteToken = remembered(quote);

/** Returns the lines of a part. In a shared request, the first has the token. */
function linesOf({ token, calls, after }: Part, isShared: boolean): string {
  const session = calls.find((call) => call.ticket)?.ticket?.session;
  const head = isShared ? [`"token":${quoteToken(token)}`] : [];
  if (session) head.push(`"session":${quote(session.name)},"done":${session.done}`);
  if (session?.isOrdered) head.push(`"after":${after}`);
  const lines = calls.map((call) => call.line()).join("\n");
  return head.length > 0 ? `{${head.join(",")}}\n${lines}` : lines;
}
