// The course of a call: its attempts, its pauses, and its waiting.

import { type Answer, Problem } from "./answers.js";
import type { Caller } from "./caller.js";
import { digestOf } from "./digest.js";
import type { Dispatcher } from "./dispatch.js";
import { Refused } from "./errors.js";
import { Limit, Limits } from "./limit.js";
import type { Machine } from "./machines.js";
import type { Nodes, Reading } from "./nodes.js";
import type { Args, CallOptions, CreateOptions, DropOptions, QueryOptions } from "./options.js";
import type { Settings } from "./options.js";
import { checkOptions, checkedSeconds } from "./options.js";
import { SHORT_HOLD_SECONDS } from "./order.js";
import { Outcomes, isRefusal, noteAttempt, noteLastAttempt, noteRefusal } from "./outcomes.js";
import { mayApplyTwice } from "./outcomes.js";
import { now, randomId } from "./platform.js";
import { DROP_KEY, OWN_KEY, SESSION_KEY, keyOf, ticketIn } from "./sessions.js";
import type { Starts } from "./starts.js";
import { REST_SECONDS, type WaitClaim } from "./tabs.js";
import type { Tokens } from "./tokens.js";
import { encodeArgs } from "./values.js";
import { Call } from "./wire.js";

const MAX_ARGS_BYTES = 15 << 20; // fits into the largest body
const MAX_WAIT_SECONDS = 3600;
const HASTY_SECONDS = 0.25; // a shorter round of a waiting command delays the next
const MAX_BLOCKS = 2; // for each URL, after which a firewall is taken to mean what it says
const MAX_EXPIRIES = 5; // answers with unapplied_ms after which a command is sent again
const FRESH_TOKEN_SECONDS = 1; // an older token may have expired while its call was on its way

const CALL_OPTIONS = ["timeout", "key", "wait", "signal"];

export class Calls {
  private readonly outcomes = new Outcomes();
  private readonly limits: Limits;

  constructor(
    private readonly settings: Settings,
    private readonly dispatcher: Dispatcher,
    private readonly tokens: Tokens,
    closed: AbortSignal,
    private readonly starts: ReadonlyMap<string, Starts>,
    private readonly claim: WaitClaim,
  ) {
    this.limits = new Limits(closed);
  }

  async query(
    machine: Machine,
    name: string,
    args: Args,
    options?: QueryOptions,
    reading?: Reading,
    caller?: Caller,
  ): Promise<unknown> {
    const call = new Call(machine, "query", name, checkedArgs(args), reading);
    if (caller) call.caller = caller;
    const limit = this.limitOf(options, 0);
    try {
      const answer = await this.repeat(call, limit);
      if (answer instanceof Problem) throw this.outcomes.errorOf(call, answer, limit.signal);
      return answer.value;
    } finally {
      limit.release();
    }
  }

  /** The command has its place in the order when this returns its promise. */
  async command(
    machine: Machine,
    name: string,
    args: Args,
    options?: CallOptions,
  ): Promise<unknown> {
    const wait = waitOf(options);
    const key = options?.key ?? undefined;
    const call = new Call(machine, "command", name, checkedArgs(args));
    if (key !== undefined) this.setKey(call, String(key));
    const limit = this.limitOf(options, wait);
    const began = wait && now();
    if (wait) call.waitUntil = began + wait;
    const seconds = Number(options?.timeout ?? this.settings.timeout) || this.settings.attempt;
    try {
      for (let pause = 0; ; ) {
        const sent = wait && now();
        // A signal may be a deadline that the client cannot see, and a watch may be another user's.
        const isHurried = limit.signal && this.dispatcher.senders.areSeveral;
        // In each round, or the command would pass those that are held, which are then refused.
        const held = this.starts.get(machine.name)
          ?.hold(seconds / 2, isHurried ? SHORT_HOLD_SECONDS : Infinity, limit.signal);
        const answer = await this.repeat(call, limit, call, held);
        if (!(answer instanceof Problem)) return answer.value;
        if (answer.wait === undefined) throw this.outcomes.errorOf(call, answer, limit.signal);
        // The ticket is used up. The caller may pass it again, so the same key must follow it.
        const hadTicket = key !== undefined && call.key === undefined;
        if (hadTicket) this.setKey(call, `${OWN_KEY}after:${key}`);
        const end = began + Math.min(wait, answer.wait);
        await limit.sleep(Math.max(0, Math.min(pause, end - now())));
        call.waitUntil = await this.awaitEvent(call, end, limit);
        // A script that writes before it waits is always worth sending again.
        pause = now() - sent < pause + HASTY_SECONDS ? Math.min(1, 2 * pause + 0.01) : 0;
      }
    } finally {
      limit.release();
    }
  }

  async create(machine: Machine, options: CreateOptions): Promise<boolean> {
    const { like, maxSize, replicas, key } = options;
    const body = JSON.stringify({ like, max_size: maxSize, replicas });
    const call = new Call(machine, "manage", "PUT", body);
    if (key === undefined || key === null) call.key = `${OWN_KEY}key:${randomId()}`;
    else this.setKey(call, String(key));
    const limit = this.limitOf(options, 0);
    try {
      const isCreated = await this.change(call, limit);
      this.dispatcher.forget(machine, isCreated);
      return isCreated;
    } finally {
      limit.release();
    }
  }

  /** Drops the machine by its id, so that no repetition drops a later one of the name. */
  async drop(machine: Machine, options: DropOptions): Promise<boolean> {
    const key = options.key ?? undefined;
    if (key !== undefined && !new RegExp(`^${DROP_KEY}[!-~]+$`).test(key)) {
      throw new TypeError(`key must come from an Unknown of dropMachine, got "${key}"`);
    }
    const limit = this.limitOf(options, 0);
    try {
      const find = new Call(machine, "manage", "GET", "");
      const id = key?.slice(DROP_KEY.length) ?? (await this.idOf(find, limit));
      if (id !== undefined) {
        const call = new Call(machine, "manage", "DELETE", id);
        call.key = DROP_KEY + id;
        call.caller = find.caller;
        if (key !== undefined) this.outcomes.noteKey(call, key);
        await this.change(call, limit);
      }
      this.dispatcher.forget(machine, true);
      return id !== undefined;
    } finally {
      limit.release();
    }
  }

  /** Resolves to undefined if there is no such machine. */
  private async idOf(find: Call, limit: Limit): Promise<string | undefined> {
    const answer = await this.repeat(find, limit);
    if (!(answer instanceof Problem)) return String(answer.value);
    if (answer.error === "no_machine") return undefined;
    throw this.outcomes.errorOf(find, answer, limit.signal);
  }

  /** Carries out a call that creates or drops a machine. */
  private async change(call: Call, limit: Limit): Promise<boolean> {
    const answer = await this.repeat(call, limit);
    if (!(answer instanceof Problem)) return answer.value === true;
    this.dispatcher.forget(call.machine, false);
    throw this.outcomes.errorOf(call, answer, limit.signal);
  }

  private limitOf(options: CallOptions | QueryOptions | undefined, wait: number): Limit {
    const given = options?.timeout ?? undefined;
    const timeout = checkedSeconds("timeout", given ?? this.settings.timeout);
    const grace = timeout === 0 ? this.settings.attempt + 1 : 0; // for the only attempt
    const isFlexible = timeout === 0 || (given === undefined && this.settings.hasDefaultTimeout);
    return new Limit(timeout, wait, grace, isFlexible, options?.signal, this.limits);
  }

  /** Waits until a command is worth sending again. Resolves to the end, unless that has come. */
  private async awaitEvent(command: Call, end: number, limit: Limit): Promise<number | undefined> {
    const call = new Call(command.machine, "await", command.name, command.args);
    this.claim.enter();
    try {
      while (now() < end) {
        const url = this.dispatcher.urlOf(call.machine);
        const seconds = Math.min(this.claim.seconds(url), this.settings.silence);
        call.waitUntil = Math.min(end, now() + seconds);
        const answer = await this.repeat(call, limit, command);
        if (answer instanceof Problem) throw this.outcomes.errorOf(command, answer, limit.signal);
        if (answer.value) return end;
        if (seconds === 0) await limit.sleep(Math.max(0, Math.min(REST_SECONDS, end - now())));
      }
      return undefined;
    } finally {
      this.claim.leave();
    }
  }

  /**
   * Makes attempts until one is final, or the time is up. Later commands wait for that. A wait is a
   * part of its command, which is the whole, and has the user of that.
   */
  private async repeat(
    call: Call,
    limit: Limit,
    whole = call,
    held?: Promise<void>,
  ): Promise<Answer> {
    let retries: Retries | undefined;
    let kept: string | undefined; // the token of an attempt that is repeated at once
    let offeredAt = 0;
    this.dispatcher.begin(call);
    try {
      for (;;) {
        const { version } = this.tokens;
        let token =
          limit.isReached ? limit.problem("unsent") : kept ?? this.tokens.forCall(whole.caller);
        if (held) await limit.race(held); // for the watches that must have its events
        if (token instanceof Promise) token = (await limit.race(token)) ?? withoutToken(limit);
        const offered = token;
        if (kept === undefined) offeredAt = now();
        if (typeof token === "string") {
          token = whole.caller.admit(token, mayApplyTwice(whole), this.tokens.identities);
        }
        if (token instanceof Promise) token = (await limit.race(token)) ?? limit.problem("unsent");
        const got =
          token instanceof Problem ? token : await this.dispatcher.attempt(call, token, limit);
        if (!(got instanceof Problem)) {
          this.outcomes.noteResult(call);
          call.settle();
          return got;
        }
        if (got.rejectsToken && typeof token === "string") whole.caller.reject(token);
        if (isRefusal(call, got)) return noteRefusal(call, got);
        const problem = noteAttempt(call, got);
        // The last token has stood in for the offered one, and cannot do so any longer.
        if (got.rejectsToken && typeof token === "string" && token !== offered) continue;
        retries ??= new Retries(this.dispatcher.nodes, limit.began);
        const mayRenew =
          this.tokens.mayDifferFrom(offered) && retries.mayRenew(problem, offered, offeredAt);
        const pause = limit.isReached ? undefined : retries.pauseAfter(call, problem, mayRenew);
        if (pause === undefined || (pause > 0 && now() + pause > limit.deadline)) {
          noteLastAttempt(call, problem);
          const reason = limit.isTimedOut ? retries.last ?? problem : problem;
          return this.dispatcher.nodes.explain(reason, limit.began);
        }
        const mayKeep = pause === 0 && !got.rejectsToken && version === this.tokens.version;
        kept = mayKeep && typeof offered === "string" ? offered : undefined;
        if (pause === 0) continue;
        const paused = limit.sleep(pause);
        if (got === offered && !got.isTokenLate) this.dispatcher.lacksToken(call, limit.interrupt);
        await paused;
      }
    } finally {
      this.dispatcher.end(call);
    }
  }

  private setKey(call: Call, key: string): void {
    if (!/^[!-~]{1,255}$/.test(key)) {
      throw new TypeError(
        `an idempotency key is 1 to 255 ASCII characters without spaces, got "${key}"`);
    }
    call.ticket = ticketIn(key);
    const own = call.ticket && keyOf(call.ticket, digestOf(call.name, call.args));
    if (key.startsWith(SESSION_KEY) && key !== own) {
      const message = "the idempotency key belongs to another command or other arguments, " +
        "which may have been applied; repeat that call as it was";
      throw new Refused({ error: "key_reused", message }, key);
    }
    call.key = call.ticket ? undefined : key;
    this.outcomes.noteKey(call, key);
  }
}

/** Decides whether a call that has failed is sent again, and when. */
class Retries {
  failures = 0;
  /** The last failure, which explains a timeout. */
  last: Problem | undefined;
  /** The nodes at which no further attempt can succeed. */
  private readonly wrong = new Set<string>();
  private blocks = 0;
  private expiries = 0;
  /** The addresses that have taken no connection since the last pause. */
  private skipped = 0;
  /** The last token that was answered with 401, and whether it was fresh then. */
  private rejected: { readonly token: unknown; readonly wasFresh: boolean } | undefined;

  constructor(private readonly nodes: Nodes, private readonly began: number) {}

  /**
   * Reports whether a problem calls for a new token. Any number of tokens may expire while the call
   * waits, but it ends if the same token is rejected twice, or two fresh ones in a row. The upload
   * of a large call is no waiting: a token must outlive it.
   */
  mayRenew(problem: Problem, token: unknown, offeredAt: number): boolean {
    if (problem.status !== 401 || problem.isDetour) return false;
    const before = this.rejected;
    const age = (problem.uploadBegan ?? now()) - offeredAt;
    const wasFresh = !problem.isOfOtherCall && age < FRESH_TOKEN_SECONDS;
    this.rejected = { token, wasFresh };
    if (!before) return true;
    const wereBothFresh = wasFresh && before.wasFresh;
    return token !== before.token && !wereBothFresh;
  }

  /** Returns the seconds until the next attempt, or undefined if that would be in vain. */
  pauseAfter(call: Call, problem: Problem, mayRenew: boolean): number | undefined {
    if (problem.isEarly) {
      call.timesEarly++;
      return 0;
    }
    if (problem.isDetour) return 0;
    // If that time was too short for a new session, a faster answer may do.
    if (problem.unappliedSeconds > 0) return ++this.expiries <= MAX_EXPIRIES ? 0 : undefined;
    if (problem.isOversize && shrink(call, problem)) return 0;
    const isBlocked = problem.isBlocked && problem.outcome !== "unsent";
    if (isBlocked && ++this.blocks > MAX_BLOCKS * this.nodes.all.length) {
      // Else one such command would hold up all later ones, and fail those of its request.
      if (shrink(call, problem)) return 0;
      if (!call.ticket) return undefined;
    }
    if (mayRenew) return 0;
    if (this.skipped < problem.otherAddresses) {
      this.skipped++; // one attempt may dial all of a name
      return 0;
    }
    if (problem.wrongUrl === undefined) {
      if (!problem.isTransient) return undefined;
    } else {
      this.last ??= problem;
      if (this.nodes.areAllWrong(this.began)) return undefined;
      const isNew = !this.wrong.has(problem.wrongUrl);
      this.wrong.add(problem.wrongUrl);
      if (isNew) return 0;
    }
    this.last = problem;
    this.skipped = 0;
    // The time that a node without a leader asks for says nothing about the nodes yet to be tried.
    const hasOthers = problem.error === "unavailable" && this.failures < this.nodes.all.length - 1;
    return (hasOthers ? problem.with({ retryAfter: 0 }) : problem).pause(this.failures++);
  }
}

/** Returns the problem of a call that has reached its limit before it had a token. */
function withoutToken(limit: Limit): Problem {
  const problem = limit.problem("unsent");
  if (!limit.isTimedOut) return problem;
  return problem.with({ error: "no_token", message: `${problem.message}, without a token` });
}

function waitOf(options: CallOptions | undefined): number {
  if (options === undefined) return 0;
  if (typeof options !== "object") throw new TypeError("pass an idempotency key as { key }");
  checkOptions("call", options, CALL_OPTIONS);
  const wait = options?.wait ?? 0;
  if (!(wait >= 0 && wait <= MAX_WAIT_SECONDS)) {
    throw new TypeError(`wait must be 0 to ${MAX_WAIT_SECONDS} seconds, got ${wait}`);
  }
  return checkedSeconds("wait", Number(wait));
}

function checkedArgs(args: Args): string {
  const text = encodeArgs(args);
  const bytes = text.length > MAX_ARGS_BYTES / 3 ? new TextEncoder().encode(text).length : 0;
  if (bytes <= MAX_ARGS_BYTES) return text;
  const message = `the arguments have ${bytes} bytes of JSON, at most ${MAX_ARGS_BYTES}`;
  throw new Refused({ error: "too_large", message });
}

/** Makes the next request of a call smaller than one that a proxy has refused, if possible. */
function shrink(call: Call, problem: Problem): boolean {
  if (problem.calls > 1) call.maxBatch = problem.calls >> 1;
  else if (call.ticket && !call.obstacle) call.obstacle = problem;
  else return false;
  return true;
}
