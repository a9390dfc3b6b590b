import { Problem } from "./answers.js";
import type { Settings } from "./options.js";
import { isBrowser, onAbort } from "./platform.js";

/** Gets the token for an attempt. */
export class Tokens {
  private pending: Promise<string | Problem> | undefined;

  constructor(private readonly settings: Settings) {}

  /**
   * Runs where the caller does, so on a server a token function may read the user from its context.
   * The calls of a page share one that is under way.
   */
  current(signal: AbortSignal | undefined): string | Problem | Promise<string | Problem> {
    const { token, timeout, attempt } = this.settings;
    if (typeof token !== "function") return checked(token);
    const asked = this.pending ?? ask(token, Math.max(timeout, attempt));
    if (isBrowser && !this.pending) {
      this.pending = asked;
      void asked.then(() => (this.pending = undefined));
    }
    if (!signal) return asked;
    return new Promise((resolve) => {
      const stop = onAbort(signal, () => resolve("")); // the caller sends nothing then
      void asked.then(resolve).then(stop);
    });
  }
}

async function ask(source: () => unknown, seconds: number): Promise<string | Problem> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    const token = source();
    if (typeof token === "string") return checked(token);
    const late = new Promise((_, reject) => {
      timer = setTimeout(reject, 1000 * seconds, `no token after ${seconds} s`);
    });
    return checked(await Promise.race([token, late]));
  } catch (error) {
    return new Problem("no_token", String(error), "unsent");
  } finally {
    clearTimeout(timer);
  }
}

function checked(token: unknown): string | Problem {
  const text = typeof token === "string" ? token.trim() : token ?? "";
  if (typeof text === "string" && /^[!-~]*$/.test(text)) return text;
  return new Problem("no_token", "the token has spaces or is not ASCII text", "unsent", 400);
}
