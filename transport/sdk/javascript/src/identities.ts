// Whether two tokens have the same identity: the same issuer, the same subject, and the same values
// in the claims that scripts get. Only the nodes know which claims those are.

import { Problem, problemOf } from "./answers.js";
import { type Machine, trim } from "./machines.js";
import { type Nodes, type Reply, headersFor } from "./nodes.js";
import type { Settings } from "./options.js";
import { now } from "./platform.js";
import { onAbort } from "./signals.js";
import { hasClaims, loginOf, userOf, valuesOf } from "./users.js";

const FRESH_SECONDS = 10; // for which an answer is used
const MAX_ISSUERS = 256; // whose answers are kept
const PASSING_STATUSES = [401, 408, 421, 429]; // which do not show that the route is missing

/** It is "unknown" if a proxy hides the route by which the nodes tell. */
export type Likeness = "same" | "other" | "unknown";

/** The claims of an identity, beside iss and sub. Undefined: the nodes cannot tell. */
type Names = readonly string[] | undefined;

export class Identities {
  /** By issuerOf. */
  private readonly answers = new Map<string, { readonly names: Names; readonly time: number }>();
  /** By token, because the rejection of one token says nothing about another. */
  private readonly questions = new Map<string, Promise<Names | Problem>>();

  constructor(
    private readonly settings: Settings,
    private readonly nodes: Nodes,
    private readonly machine: Machine,
    private readonly closed: AbortSignal,
  ) {}

  /** Makes at most one attempt to ask a node, with the next token. */
  async compare(first: string, next: string): Promise<Likeness | Problem> {
    const likeness = byText(first, next);
    if (likeness) return likeness;
    const names = await this.namesFor(next);
    return names instanceof Problem ? names : byNames(first, next, names);
  }

  /** Is compare by the last answer, however old. That suffices to keep showing a value. */
  guess(first: string, next: string): Likeness {
    return byText(first, next) ?? byNames(first, next, this.answers.get(issuerOf(next))?.names);
  }

  /** Gets an answer for guess in the background, unless there is one. */
  prepare(token: string): void {
    if (hasClaims(token) && !this.answers.has(issuerOf(token))) void this.namesFor(token);
  }

  private namesFor(token: string): Names | Promise<Names | Problem> {
    const known = this.answers.get(issuerOf(token));
    if (known && now() - known.time < FRESH_SECONDS) return known.names;
    if (!this.questions.has(token)) {
      this.questions.set(token, this.ask(token).finally(() => this.questions.delete(token)));
    }
    return this.questions.get(token);
  }

  private async ask(token: string): Promise<Names | Problem> {
    const [node, limit] = [this.nodes.of(this.machine), new AbortController()];
    const { attempt } = this.settings;
    const headers = headersFor(token, attempt);
    const request = { method: "GET", machine: "", path: "/identity", headers };
    const stop = onAbort(this.closed, () => limit.abort());
    const got = await node.send({ ...request, seconds: attempt + 1 }, limit.signal, namesIn);
    stop();
    if (got instanceof Problem) {
      if (got.isTransient || got.wrongUrl !== undefined) this.nodes.leave(node, this.machine, got);
      return got.with({ outcome: "unsent" }); // for the call that waits for the answer
    }
    this.answers.set(issuerOf(token), { names: got, time: now() });
    trim(this.answers, MAX_ISSUERS);
    return got;
  }
}

const issuerOf = (token: string): string => valuesOf(token, ["iss", "aud", "client_id"]);

/** Returns undefined if the tokens alone do not tell. */
function byText(first: string, next: string): Likeness | undefined {
  if (first === next) return "same";
  if (userOf(first) !== userOf(next)) return "other";
  return loginOf(first) === loginOf(next) ? "same" : undefined;
}

function byNames(first: string, next: string, names: Names): Likeness {
  if (!names) return "unknown";
  return valuesOf(first, names) === valuesOf(next, names) ? "same" : "other";
}

/** For a path that it does not know, a proxy may give any lasting error, or even a page. */
async function namesIn(reply: Reply): Promise<Names | Problem> {
  const { status, headers } = reply;
  if (status !== 200 || !headers.get("Content-Type")?.includes("json")) {
    const problem = await problemOf(reply);
    const isOutage = status >= 500 && status !== 501;
    const mayPass = isOutage || PASSING_STATUSES.includes(status);
    return mayPass || problem.wrongUrl !== undefined ? problem : undefined;
  }
  const { claims } = JSON.parse(await reply.text()) as { claims?: unknown };
  if (!Array.isArray(claims)) throw new Error("the answer is not from a node");
  return claims.map(String);
}
