// The rules of a call: when it is repeated, and what its failure says about its outcome.

import { type Answer, CANCELLED, Problem } from "./answers.js";
import { digestOf } from "./digest.js";
import type { Dispatcher } from "./dispatch.js";
import { Refused, Unknown } from "./errors.js";
import type { Reading } from "./nodes.js";
import { type Args, type CallOptions, type Settings, checkOptions } from "./options.js";
import { now, sleep } from "./platform.js";
import { OWN_KEY, SESSION_KEY, keyOf, ticketIn } from "./sessions.js";
import type { Starts } from "./starts.js";
import type { Tokens } from "./tokens.js";
import { encodeArgs } from "./values.js";
import { Call } from "./wire.js";

const MAX_ARGS_BYTES = 15 << 20; // fits into the largest body
const MAX_WAIT_SECONDS = 3600;
const MAX_UNKNOWN_KEYS = 4096;
const HASTY_SECONDS = 0.25; // a shorter round of a waiting command delays the next

const CALL_OPTIONS = ["key", "wait", "signal"];

type Signal = AbortSignal | undefined;

export class Calls {
  /** The keys of the last commands that ended as Unknown, the oldest first. */
  private readonly unknownKeys = new Set<string>();

  constructor(
    private readonly settings: Settings,
    private readonly dispatcher: Dispatcher,
    private readonly tokens: Tokens,
    private readonly closed: AbortSignal,
    private readonly starts: Starts,
  ) {}

  async query(name: string, args: Args, signal: Signal, reading?: Reading): Promise<unknown> {
    const call = new Call("query", name, checkedArgs(args), reading);
    const answer = await this.repeat(call, signal);
    if (answer instanceof Problem) throw this.errorOf(call, answer, signal);
    return answer.value;
  }

  async command(name: string, args: Args, options?: CallOptions): Promise<unknown> {
    if (options !== undefined) {
      if (typeof options !== "object") throw new TypeError("pass a key as { key }");
      checkOptions("call", options, CALL_OPTIONS);
    }
    const wait = options?.wait ?? 0;
    const signal = options?.signal;
    const key = options?.key ?? undefined;
    if (!(wait >= 0 && wait <= MAX_WAIT_SECONDS)) {
      throw new TypeError(`wait must be 0 to ${MAX_WAIT_SECONDS} seconds, got ${wait}`);
    }
    const call = new Call("command", name, checkedArgs(args));
    if (key !== undefined) setKey(call, String(key));
    call.mayBeApplied ||= call.key !== undefined && this.unknownKeys.has(call.key);
    const began = wait && now();
    if (wait) call.waitUntil = began + wait;
    for (let pause = 0; ; ) {
      const sent = wait && now();
      const answer = await this.repeat(call, signal);
      if (!(answer instanceof Problem)) return answer.value;
      if (answer.wait === undefined) throw this.errorOf(call, answer, signal);
      // The ticket is used up. The caller may pass it again, so the same key must follow it.
      if (key !== undefined && call.key === undefined) setKey(call, `${OWN_KEY}after:${key}`);
      const end = began + Math.min(wait, answer.wait);
      await sleep(Math.max(0, Math.min(pause, end - now())), [signal, this.closed]);
      call.waitUntil = await this.awaitEvent(call, end, signal);
      // A script that writes before it waits is always worth sending again.
      pause = now() - sent < pause + HASTY_SECONDS ? Math.min(1, 2 * pause + 0.01) : 0;
    }
  }

  /** Waits until a command is worth sending again. Resolves to the end, unless that has come. */
  private async awaitEvent(
    command: Call,
    end: number,
    signal: Signal,
  ): Promise<number | undefined> {
    const call = new Call("await", command.name, command.args);
    while (now() < end) {
      call.waitUntil = Math.min(end, now() + this.settings.silence);
      const answer = await this.repeat(call, signal);
      if (answer instanceof Problem) throw this.errorOf(command, answer, signal);
      if (answer.value) return end;
    }
    return undefined;
  }

  /** Makes attempts until one is final, or the time is up. Sets call.mayBeApplied. */
  private async repeat(call: Call, signal: Signal): Promise<Answer> {
    const deadline = now() + this.settings.timeout + call.wait;
    let mayRenew = typeof this.settings.token === "function";
    let wasPutOff = false;
    const patience = (this.settings.timeout || this.settings.attempt) / 2;
    const held = call.kind === "command" && this.starts.hold(patience, signal);
    for (let failures = 0; ; ) {
      let token = this.tokens.current(signal);
      if (held) await held;
      if (token instanceof Promise) token = await token;
      const got =
        token instanceof Problem ? token : await this.dispatcher.attempt(call, token, signal);
      if (!(got instanceof Problem) || isRefusal(call, got)) {
        const waits = got instanceof Problem && got.wait !== undefined;
        call.mayBeApplied &&= waits && call.key !== undefined; // waiting leaves a key free
        const isWithdrawn = got instanceof Problem && got.error === "withdrawn";
        const answer = (isWithdrawn && call.obstacle) || got;
        call.settle();
        return answer;
      }
      const problem = note(call, got);
      if (problem.isOversize && shrink(call, problem)) continue;
      if (problem.lacksRoute || (problem.status === 401 && mayRenew)) {
        mayRenew &&= problem.lacksRoute;
        continue;
      }
      wasPutOff ||= isPutOff(problem);
      const pause = problem.pause(failures++);
      if (problem.isTransient && now() + pause <= deadline && !signal?.aborted) {
        await sleep(pause, [signal, this.closed]);
        continue;
      }
      if (wasPutOff && (problem.isTransient || problem.outcome === "unsent")) {
        call.mayBeApplied = call.kind === "command";
      }
      if (call.ticket) call.ticket.session.isRetired = true;
      return problem;
    }
  }

  /** Returns the error of a call, and remembers the key of an Unknown for its repetition. */
  private errorOf(call: Call, problem: Problem, signal: Signal): unknown {
    const key = call.ticket ? keyOf(call.ticket, digestOf(call.name, call.args)) : call.key;
    if (!call.mayBeApplied) return signal?.aborted ? signal.reason : new Refused(problem, key);
    if (call.key !== undefined) this.unknownKeys.add(call.key);
    for (const oldest of this.unknownKeys) {
      if (this.unknownKeys.size <= MAX_UNKNOWN_KEYS) break;
      this.unknownKeys.delete(oldest);
    }
    return new Unknown(problem, key);
  }
}

function checkedArgs(args: Args): string {
  const text = encodeArgs(args);
  const bytes = text.length > MAX_ARGS_BYTES / 3 ? new TextEncoder().encode(text).length : 0;
  if (bytes <= MAX_ARGS_BYTES) return text;
  const message = `the arguments have ${bytes} bytes of JSON, at most ${MAX_ARGS_BYTES}`;
  throw new Refused({ error: "too_large", message });
}

function setKey(call: Call, key: string): void {
  if (!/^[!-~]{1,255}$/.test(key)) {
    throw new TypeError(`a key is 1 to 255 ASCII characters without spaces, got "${key}"`);
  }
  call.ticket = ticketIn(key);
  const own = call.ticket && keyOf(call.ticket, digestOf(call.name, call.args));
  if (key.startsWith(SESSION_KEY) && key !== own) {
    const message = "the key is that of another command or other arguments, which may have " +
      "been applied; repeat that call as it was";
    throw new Refused({ error: "key_reused", message }, key);
  }
  call.key = call.ticket ? undefined : key;
  call.mayBeApplied = key.startsWith(OWN_KEY);
}

/** Makes the next request of a call smaller than one that was too large, if that is possible. */
function shrink(call: Call, problem: Problem): boolean {
  if (problem.calls > 1) call.maxBatch = problem.calls >> 1;
  else if (call.ticket && !call.obstacle) call.obstacle = problem;
  else return false;
  return true;
}

/** Records what an attempt without a final answer may have done. */
function note(call: Call, problem: Problem): Problem {
  if (call.kind !== "command") return problem;
  if (problem.outcome === "unsent") {
    if (!call.mayBeApplied) call.settle(); // so it is free to go to a node of any version
    return problem;
  }
  if (call.ticket || problem.outcome === "unknown" || problem.outcome === "applied") {
    call.mayBeApplied = true;
  }
  const isOpen = problem.outcome === "unknown" && ![410, 413, CANCELLED].includes(problem.status);
  return isOpen ? problem.with({ status: 0 }) : problem; // only a repetition can tell
}

/** Reports whether a problem holds for all attempts. */
function isRefusal(call: Call, problem: Problem): boolean {
  // An earlier attempt may have met another script, or a node that takes larger calls.
  const mayDiffer = problem.error === "key_reused" || problem.status === 413;
  return problem.outcome === "refused" && !(mayDiffer && call.mayBeApplied);
}

/** Reports whether one node has declined what another may have accepted from a proxy. */
const isPutOff = (problem: Problem): boolean =>
  problem.outcome === "declined" && problem.isTransient && problem.error !== "keys_full";
