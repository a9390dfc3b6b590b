// Keeps a call with the identity of its first token.

import { Problem } from "./answers.js";
import type { Identities } from "./identities.js";
import { userOf } from "./users.js";

export class Caller {
  /** The last token that it has admitted. */
  token: string | undefined;
  /** It has admitted a token that may be another user's. */
  mayHaveChanged = false;
  /** Returns the token with which a user has sent the Unknown that the call repeats. */
  earlier: ((user: string) => string | undefined) | undefined;
  private rejected: string | undefined;

  /** A loop over pages goes on when one token that names no user replaces another. */
  constructor(private readonly isOfPages = false) {}

  /** Records that a token was answered with 401. */
  reject(token: string): void {
    this.rejected = token;
  }

  /** Gives the call the identity of a token, unless it has one. Returns the call's last token. */
  bind(token: string): string {
    return (this.token ??= this.earlier?.(userOf(token)) ?? token);
  }

  /** Returns the token for an attempt: the offered one, or else the last one. */
  admit(
    offered: string,
    mayApplyTwice: boolean,
    identities: Identities,
  ): string | Promise<string | Problem> {
    const last = this.bind(offered);
    if (offered === last) return offered;
    if (!mayApplyTwice && this.mayReplace(last, offered)) {
      this.mayHaveChanged = true;
      return (this.token = offered);
    }
    return identities.compare(last, offered).then((likeness) => {
      if (likeness instanceof Problem) return likeness;
      if (likeness === "same") return (this.token = offered);
      return likeness === "unknown" && last !== this.rejected ? last : userChanged("call");
    });
  }

  /** A token counts as the renewal of a rejected one if either names no user. */
  private mayReplace(last: string, offered: string): boolean {
    const unnamed = [last, offered].filter((token) => userOf(token) === token).length;
    if (!offered || unnamed === 0) return false;
    return last === this.rejected || (this.isOfPages && unnamed === 2);
  }
}

export function userChanged(what: "call" | "stream"): Problem {
  const message = `the user of the ${what} has logged out, or the token has another identity`;
  return new Problem("user_changed", message, "unsent", 400);
}
