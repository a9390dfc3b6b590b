// Who a token stands for.

/**
 * Returns a text that is equal for the tokens of one user. Nothing is verified, so it must not give
 * one token the rights of another. A token of an unknown form is a user of its own.
 */
export function userOf(token: string): string {
  if (token.startsWith("tl.")) return token.slice(0, token.lastIndexOf(".") + 1); // tl.USER.RANDOM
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
