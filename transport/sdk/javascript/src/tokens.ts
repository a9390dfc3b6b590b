import { Problem } from "./answers.js";
import type { Caller } from "./caller.js";
import type { Identities } from "./identities.js";
import type { Settings, Token } from "./options.js";
import { delayOf, isBrowser } from "./platform.js";
import { onAbort } from "./signals.js";
import { loginOf, remembered, userOf } from "./users.js";

// How often a page with streams asks its token function, which cannot announce a logout.
const POLL_SECONDS = 0.5;
const UNCACHED_POLL_SECONDS = 5;

type Asked = string | Problem | Promise<string | Problem>;

/** A token, with the results of userOf and loginOf. */
export interface Parsed {
  readonly token: string;
  readonly user: string;
  readonly login: string;
}

export const parse = (token: string): Parsed =>
  ({ token, user: userOf(token), login: loginOf(token) });

const namesUser = (token: string | Problem): token is string =>
  typeof token === "string" && userOf(token) !== token;

/** Gets the token for an attempt, and notices when the user of the whole client changes. */
export class Tokens {
  /** The client has one user at a time. On a server, a token function may give each caller's. */
  isOfPage = isBrowser;
  /** The last token of the whole client, if there is one and it is known. */
  last: Parsed | undefined;
  /** Is last, unless the source has been set since. */
  present: Parsed | undefined;
  /** How often the source has been set. */
  version = 0;
  private given: Token | undefined;
  private pending: Promise<string | Problem> | undefined;
  /** The token function has last answered without waiting for anything. */
  private isCached = true;
  private readonly listeners = new Set<() => void>();
  private poll: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private readonly settings: Settings,
    readonly identities: Identities,
    source: Token | undefined,
  ) {
    this.source = source;
  }

  get source(): Token | undefined {
    return this.given;
  }

  set source(source: Token | undefined) {
    this.given = source;
    this.version++;
    this.pending = this.present = undefined;
    if (typeof source !== "function") this.note(checked(source));
    else if (!this.isOfPage) this.last = undefined;
    else if (this.listeners.size > 0) void this.current(undefined);
    this.announce();
  }

  /** Reports whether the next token may be another than an earlier result of current. */
  mayDifferFrom(token: string | Problem): boolean {
    return typeof this.given === "function" || checked(this.given) !== token;
  }

  /** The seconds for which the client waits for a token. */
  get patience(): number {
    return Math.max(this.settings.timeout, this.settings.attempt);
  }

  /**
   * Runs where the caller does, so on a server a token function may read the user from its context.
   * The calls of a page share one that is under way.
   */
  current(signal: AbortSignal | undefined): Asked {
    const { given } = this;
    if (typeof given !== "function") return checked(given);
    const asked =
      this.isOfPage ? this.pending ?? this.askForPage(given) : ask(given, this.patience);
    if (!signal || !(asked instanceof Promise)) return asked;
    return new Promise((resolve) => {
      const stop = onAbort(signal, () => resolve("")); // the caller sends nothing then
      void asked.then(resolve).then(stop);
    });
  }

  /**
   * Is current for an attempt. A run that began before the call may have read an earlier tenant,
   * and the next run a later one, so the call needs the same identity from both. Runs must not
   * overlap, because each may use up a refresh token.
   */
  forCall(caller: Caller): Asked {
    const { pending, version } = this;
    if (!pending || caller.token !== undefined) return this.current(undefined);
    return pending.then(async (first) => {
      if (!namesUser(first) || version !== this.version) return first;
      const next = await this.current(undefined);
      if (!namesUser(next)) return first;
      caller.bind(first);
      return next;
    });
  }

  /** Brings the user of a page up to date, unless that takes time. */
  refresh(): Promise<unknown> | undefined {
    const asked = this.isOfPage && this.isCached && this.current(undefined);
    if (!(asked instanceof Promise)) return undefined;
    return new Promise((resolve) => {
      const timer = setTimeout(resolve);
      void asked.then(resolve).then(() => clearTimeout(timer));
    });
  }

  /** Calls a function soon after the user may have changed, until the result is called. */
  listen(listener: () => void): () => void {
    this.listeners.add(listener);
    this.planPoll();
    return () => {
      this.listeners.delete(listener);
      this.planPoll();
    };
  }

  private planPoll(): void {
    if (!this.isOfPage || this.listeners.size === 0) {
      clearTimeout(this.poll);
      this.poll = undefined;
      return;
    }
    this.poll ??= setTimeout(() => {
      this.poll = undefined;
      void this.current(undefined);
      this.planPoll();
    }, 1000 * (this.isCached ? POLL_SECONDS : UNCACHED_POLL_SECONDS));
  }

  private askForPage(source: () => unknown): Asked {
    const asked = ask(source, this.patience);
    if (!(asked instanceof Promise)) {
      this.isCached = true;
      return this.note(asked);
    }
    let isCached = true;
    const timer = setTimeout(() => (this.isCached = isCached = false));
    const pending: Promise<string | Problem> = asked.then((token) => {
      clearTimeout(timer);
      if (this.pending !== pending) return token; // the function has been replaced
      this.pending = undefined;
      this.isCached = isCached;
      return this.note(token);
    });
    return (this.pending = pending);
  }

  /** Records the token of the whole client. A function that fails says nothing about the user. */
  private note(token: string | Problem): string | Problem {
    if (token instanceof Problem) return token;
    const before = this.last;
    this.last = this.present = token === before?.token ? before : parse(token);
    if (this.last.login !== before?.login) this.announce();
    return token;
  }

  /** Calls the listeners, but not at once, because React may be rendering. */
  private announce(): void {
    void Promise.resolve().then(() => [...this.listeners].forEach((each) => each()));
  }
}

function ask(source: () => unknown, seconds: number): Asked {
  const failed = (error: unknown): Problem => new Problem("no_token", String(error), "unsent");
  try {
    const token = source();
    if (typeof token !== "object" || token === null) return checked(token);
    let timer: ReturnType<typeof setTimeout> | undefined;
    return new Promise<string | Problem>((resolve) => {
      const late = (): Problem => failed(`no token after ${seconds} s`).with({ isTokenLate: true });
      timer = setTimeout(() => resolve(late()), delayOf(seconds));
      void Promise.resolve(token).then(checked, failed).then(resolve);
    }).finally(() => clearTimeout(timer));
  } catch (error) {
    return failed(error);
  }
}

const isAscii = remembered((token) => /^[!-~]*$/.test(token));

function checked(token: unknown): string | Problem {
  const text = typeof token === "string" ? token.trim() : token ?? "";
  if (typeof text === "string" && isAscii(text)) return text;
  return new Problem("no_token", "the token has spaces or is not ASCII text", "unsent", 400);
}
