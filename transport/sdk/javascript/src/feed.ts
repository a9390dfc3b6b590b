// The rules by which a stream begins, goes on after a failure, and stays with its identity.

import { Problem } from "./answers.js";
import { userChanged } from "./caller.js";
import { Refused } from "./errors.js";
import type { Hub, Subscription } from "./hub.js";
import type { Token } from "./options.js";
import { now, sleep } from "./platform.js";
import { onAbort } from "./signals.js";
import type { Starting, Starts } from "./starts.js";
import { type Parsed, type Tokens, parse } from "./tokens.js";

// A new watch stays connected for this long without a reader. Then only its position is kept.
const UNREAD_SECONDS = 1;

/** What a stream has of its client. */
export interface Source {
  readonly hub: Hub;
  readonly tokens: Tokens;
  readonly starts: Starts;
  /** The signal of the client, and that of the view if there is one. */
  readonly closed: readonly AbortSignal[];
}

/** Lets tasks wait for the next change of something. */
class Changes {
  private readonly waiters = new Set<() => void>();

  get isAwaited(): boolean {
    return this.waiters.size > 0;
  }

  /** Resolves at the next change, or after some seconds. */
  next(seconds = Infinity): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        this.waiters.delete(end);
        resolve();
      };
      const ms = Math.min(1000 * seconds, 2 ** 31 - 1); // a longer timer would fire at once
      const timer = seconds === Infinity ? undefined : setTimeout(end, ms);
      this.waiters.add(end);
    });
  }

  announce(): void {
    for (const end of this.waiters) end();
  }
}

/**
 * Fills a subscription. It connects only while a reader or a command waits, and once for a new
 * watch. So the client has no reference to a stream that is never read, once that has a position.
 */
export class Feed implements Starting {
  lacksToken = true;
  /** Why it is offline, until it is online again. */
  outage: Refused | undefined;
  /** It has had no valid token for Tokens.patience. */
  isLockedOut = false;
  /** What has ended it, until the reader takes that. */
  failure: { error: unknown } | undefined;
  private readonly ended = new AbortController();
  private readonly forReaders = new Changes();
  private readonly forRun = new Changes();
  /** The last token that it has admitted. */
  private own: Parsed | undefined;
  /** Tokens.version, when it has last asked for a token, and when it has asked for own. */
  private askedVersion = 0;
  private ownVersion = 0;
  /** The last token of its user and what gave that, until a node rejects the token. */
  private last: { readonly token: string; readonly source: Token | undefined } | undefined;
  /** How long a reader has waited for a valid token. */
  private tokenSeconds = 0;
  /** For so long, a proxy has not found the route of its first request. */
  private routeSeconds = 0;
  private isRead = false;
  private unreadUntil = 0;
  private failures = 0;
  private wasServed = false;
  private hasRenewed = false;
  /** When it was made, or has last been served. */
  private servedAt = now();
  /** The addresses that have taken no connection in this attempt. */
  private skipped = 0;
  private stops: (() => void)[] | undefined;
  /** The first entry that a watch without a position may have to report as lost. */
  private first: number | undefined;

  constructor(
    private readonly source: Source,
    private readonly s: Subscription,
    private readonly signal: AbortSignal | undefined,
    private readonly hasOnStatus: boolean,
  ) {
    s.wake = () => this.hear();
    if (s.kind !== "follow" && s.after === undefined) {
      this.first = s.machine.index + 1;
      this.unreadUntil = now() + UNREAD_SECONDS;
      source.starts.add(this);
    }
    this.run().catch((error: unknown) => this.end({ error }));
  }

  get isOnline(): boolean {
    return this.s.group !== undefined && this.s.isServed;
  }

  get isEnded(): boolean {
    return this.ended.signal.aborted;
  }

  /** Whether the reader may take a message. */
  get hasItem(): boolean {
    return this.s.hasUnread && !this.isInDoubt;
  }

  /** Records that the stream has a reader, and checks it. */
  beginReading(): void {
    this.isRead = true;
    this.check();
  }

  /** Waits for news, at most some seconds. */
  wait(seconds: number): Promise<void> {
    const news = this.forReaders.next(seconds);
    this.wake();
    return news;
  }

  /** Ends the waits of all readers. */
  announce(): void {
    this.forReaders.announce();
  }

  /** Ends the stream, and drops what is unread. Only the first call counts. */
  end(failure?: { error: unknown }): void {
    if (this.isEnded) return;
    this.failure = failure;
    this.ended.abort();
    this.s.drop();
    this.source.hub.detach(this.s);
    this.source.starts.remove(this);
    this.unlisten();
    this.announce();
    this.wake();
  }

  wake(): void {
    this.forRun.announce();
  }

  giveUp(): void {
    this.s.lostFrom = this.first;
    this.wake();
  }

  /** Ends the stream if its signal, its client or its user says so. */
  private check(): void {
    const user = this.source.tokens.present?.user;
    const isOtherUser = user !== undefined && this.own !== undefined && user !== this.own.user;
    if (this.signal?.aborted) this.end({ error: this.signal.reason });
    else if (this.source.closed.some((signal) => signal.aborted)) this.end();
    else if (isOtherUser) this.end({ error: new Refused(userChanged("stream")) });
    else if (this.isInDoubt) this.wake();
  }

  /** Whether the client may have a token that the stream has yet to admit. */
  private get isInDoubt(): boolean {
    if (!this.own) return false;
    const { version, present = this.own } = this.source.tokens;
    return version !== this.ownVersion || present.login !== this.own.login;
  }

  private get isWanted(): boolean {
    return this.forReaders.isAwaited || this.source.starts.isAwaited(this);
  }

  /** Is called when the hub has delivered something, or has detached the subscription. */
  private hear(): void {
    if (this.s.isServed) {
      this.failures = this.tokenSeconds = 0;
      this.isLockedOut = false;
      this.wasServed = true;
      this.outage = undefined;
      this.servedAt = now();
      this.skipped = 0;
    }
    if (this.s.isServed && this.first !== undefined) {
      this.first = undefined;
      this.unreadUntil = now() + UNREAD_SECONDS;
      this.source.starts.remove(this);
    }
    this.announce();
    this.wake();
  }

  /**
   * Runs until the stream ends. All its steps have the asynchronous context of the stream's maker,
   * whoever reads, so a token function that takes the user from there always gives the same one.
   */
  private async run(): Promise<void> {
    const { s } = this;
    let token: string | Problem | undefined = await this.token();
    for (; this.check(), !this.isEnded; token = undefined) {
      const { isWanted } = this;
      const isNew = this.first !== undefined && now() < this.unreadUntil;
      if (!isWanted && !isNew) {
        if (!this.isRead) s.problem = undefined; // its reader will try for itself
        this.unlisten();
        await this.forRun.next();
        continue;
      }
      this.listen();
      if (s.problem) {
        await this.recover(s.problem);
        continue;
      }
      token ??= await this.token();
      if (token instanceof Problem) s.problem = token;
      else if (!this.isEnded) await this.connect(token);
      if (s.problem && !s.problem.isDetour && !this.maySkip(s.problem)) this.unreadUntil = 0;
      if (!isWanted && !this.own) s.problem = undefined; // a login may have followed
    }
  }

  /**
   * A stream that is made before any login belongs to the user at its first read. While the token
   * function fails, the stream goes on with its last token.
   */
  private async token(known?: string): Promise<string | Problem> {
    const { isRead } = this;
    const { tokens } = this.source;
    const [began, { source, version }] = [now(), tokens];
    this.askedVersion = version;
    let token = known ?? (await tokens.current(this.ended.signal));
    if (token instanceof Problem) {
      const { last } = this;
      if (!token.isTransient || !last || last.source !== tokens.source) {
        if (this.isRead) this.tokenSeconds += token.isTokenLate ? tokens.patience : now() - began;
        return token;
      }
      token = last.token;
    }
    this.lacksToken = false;
    if (!token && !isRead && !this.own) return token;
    const next = parse(token);
    if (this.own && next.login !== this.own.login) {
      const problem = await this.changeLogin(this.own.token, token);
      if (problem) return problem;
    }
    [this.own, this.ownVersion, this.last] = [next, version, { token, source }];
    if (this.hasItem) this.announce();
    return token;
  }

  /** Stops using a token. Resolves to why the stream cannot go on with the next one. */
  private async changeLogin(last: string, next: string): Promise<Problem | undefined> {
    this.source.hub.detach(this.s);
    this.last = undefined;
    const likeness = await this.source.tokens.identities.compare(last, next);
    if (likeness === "other") this.end({ error: new Refused(userChanged("stream")) });
    if (likeness === "unknown") this.s.rewind();
    return likeness instanceof Problem ? likeness : undefined;
  }

  /** Moves an attached stream from a token to the client's present one, and resolves to that. */
  private async review(token: string): Promise<string> {
    const { s, source: { hub, tokens } } = this;
    // If each stream asked a function that makes new tokens, they would restart each other forever.
    const next = await this.token(this.own && tokens.present?.token);
    if (next === token || this.isEnded) return token;
    hub.detach(s);
    if (next instanceof Problem) {
      s.problem ??= next;
      return token;
    }
    if (s.problem?.rejectsToken) s.problem = undefined;
    if (!s.problem) hub.attach(s, next);
    return next;
  }

  /** Resolves when the subscription is detached again. */
  private async connect(token: string): Promise<void> {
    const { s, source } = this;
    source.hub.attach(s, token);
    while (s.group) {
      if (this.isInDoubt || (this.isRead && !this.own)) {
        token = await this.review(token);
        continue;
      }
      const seconds = this.isRead || this.isWanted ? Infinity : this.unreadUntil - now();
      if (seconds > 0) await this.forRun.next(seconds);
      else source.hub.detach(s);
    }
  }

  /** Reports whether an attempt goes on at another address. It may dial all of a name. */
  private maySkip(problem: Problem): boolean {
    return this.skipped < problem.otherAddresses;
  }

  /** Waits for the next attempt, or ends the stream. */
  private async recover(problem: Problem): Promise<void> {
    this.s.problem = undefined;
    const { source, version } = this.source.tokens;
    const isReplaced = typeof source !== "function" && this.askedVersion !== version;
    if (problem.isDetour || (problem.rejectsToken && isReplaced)) return;
    if (this.maySkip(problem)) return void this.skipped++;
    this.skipped = 0;
    let mayPass = problem.isTransient || problem.status >= 500;
    if (problem.wrongUrl !== undefined) {
      // A certificate that goes wrong under a running stream is an outage.
      const hasOthers = !this.source.hub.areAllWrong(this.servedAt);
      mayPass = hasOthers || (mayPass && this.wasServed);
    }
    if (problem.status === 401 && typeof source === "function") {
      mayPass = this.wasServed || !this.hasRenewed; // the next token may be late
      this.hasRenewed = true;
    }
    if (problem.status === 401) this.last = undefined;
    const isOfToken = problem.status === 401 || problem.error === "no_token";
    if (!isOfToken) this.tokenSeconds = 0;
    this.isLockedOut = this.tokenSeconds >= this.source.tokens.patience;
    const isOfRoute = problem.isHidden && !this.wasServed;
    const lacksRoute = isOfRoute && this.routeSeconds >= this.source.tokens.patience;
    // Without onStatus, the reader would never learn why it gets nothing.
    if ((this.isLockedOut || lacksRoute) && !this.hasOnStatus) mayPass = false;
    if (!mayPass) return this.end({ error: new Refused(problem) });
    this.outage = new Refused(problem);
    this.announce();
    const pause = problem.pause(++this.failures);
    if (isOfToken && this.isRead) this.tokenSeconds += pause;
    this.routeSeconds = isOfRoute ? this.routeSeconds + pause : 0;
    await sleep(pause, [this.ended.signal]);
  }

  private listen(): void {
    const { closed, tokens } = this.source;
    const check = (): void => this.check();
    const signals = [this.signal, ...closed];
    this.stops ??= [...signals.map((s) => onAbort(s, check)), tokens.listen(check)];
  }

  private unlisten(): void {
    for (const stop of this.stops ?? []) stop();
    this.stops = undefined;
  }
}
