// Who a token stands for.

/**
 * Returns a text that is equal for the tokens of one user. Nothing is verified, so it must not give
 * one token the rights of another. A token of an unknown form is a user of its own.
 */
export function userOf(token: string): string {
  if (/^tl\..*\./.test(token)) return token.slice(0, token.lastIndexOf(".") + 1); // tl.USER.RANDOM
  const [, claims, ...rest] = token.split(".");
  if (!claims || rest.length !== 1) return token;
  try {
    const text = atob(claims.replace(/-/g, "+").replace(/_/g, "/"));
    const { iss, sub } = JSON.parse(text) as { iss?: unknown; sub?: unknown };
    return typeof sub === "string" ? `jwt ${JSON.stringify([iss, sub])}` : token;
  } catch {
    return token;
  }
}

/** Keeps a call with the user of its first token. The cluster keeps the keys of users apart. */
export class Caller {
  private token: string | undefined;
  private rejected: string | undefined;

  /** Records that a token was answered with 401. */
  reject(token: string): void {
    this.rejected = token;
  }

  /**
   * Reports whether the call may be sent with a token. One that replaces a rejected token counts as
   * its renewal if either names no user, and if another user could not apply the call again.
   */
  admit(token: string, mayApplyTwice: boolean): boolean {
    const last = this.token ?? token;
    if (token !== last && userOf(token) !== userOf(last)) {
      const areNamed = userOf(token) !== token && userOf(last) !== last;
      if (last !== this.rejected || !token || areNamed || mayApplyTwice) return false;
    }
    this.token = token;
    return true;
  }
}
