// Who a token stands for, as far as its text shows. identities.ts asks the nodes for the rest.

const RENEWED_CLAIMS = ["iat", "exp", "nbf", "jti"];
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const MAX_TOKENS = 4096; // whose results are kept

/**
 * Returns a text that is equal for the tokens of one user. Nothing is verified, so it must not give
 * one token the rights of another. A token of an unknown form is a user of its own.
 */
export const userOf = remembered((token) => {
  if (/^tl\..*\./.test(token)) return token.slice(0, token.lastIndexOf(".") + 1); // tl.USER.RANDOM
  const [, claims, ...rest] = token.split(".");
  if (!claims || rest.length !== 1) return token;
  try {
    const { iss, sub } = JSON.parse(bytesOf(claims)) as { iss?: unknown; sub?: unknown };
    return typeof sub === "string" ? `jwt ${JSON.stringify([iss, sub])}` : token;
  } catch {
    return token;
  }
});

/** Returns a text that is equal for a token and its mere renewals. */
export const loginOf = remembered((token) => {
  if (!hasClaims(token)) return userOf(token);
  const lasting = [...claimsOf(token)].filter(([name]) => !RENEWED_CLAIMS.includes(name));
  return `jwt ${JSON.stringify(lasting)}`;
});

/** Keeps the results of a function of tokens. Reading a JWT costs more than the rest of a call. */
export function remembered<T>(parse: (token: string) => T): (token: string) => T {
  const known = new Map<string, T>();
  return (token) => {
    let result = known.get(token);
    if (result !== undefined) return result;
    if (known.size >= MAX_TOKENS) known.clear();
    known.set(token, (result = parse(token)));
    return result;
  };
}

/** Reports whether a token is a JSON Web Token with a subject. */
export const hasClaims = (token: string): boolean => userOf(token).startsWith("jwt ");

/** Returns a text that is equal for tokens that agree in some claims. It needs hasClaims. */
export function valuesOf(token: string, names: readonly string[]): string {
  const claims = claimsOf(token);
  return JSON.stringify(names.map((name) => claims.get(name)));
}

/** Returns the claims that are not null, in a form that serves only to compare them. */
function claimsOf(token: string): Map<string, unknown> {
  const bytes = Uint8Array.from(bytesOf(token.split(".")[1] ?? ""), (c) => c.charCodeAt(0));
  // JSON.parse would round large integers. So numbers become strings, and a letter tells the type.
  const text = new TextDecoder().decode(bytes).replace(STRING_OR_NUMBER, (found) =>
    (found.startsWith('"') ? `"s${found.slice(1)}` : `"n${found}"`));
  const claims = Object.entries(JSON.parse(text, sorted) as object);
  return new Map(claims.filter(([, v]) => v !== null).map(([name, v]) => [name.slice(1), v]));
}

/** Sorts members, and lists too: an issuer may list the same groups in another order each time. */
function sorted(_: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) {
    const items = value.map((item: unknown) => ({ item, text: JSON.stringify(item) }));
    return items.sort((a, b) => (a.text < b.text ? -1 : 1)).map(({ item }) => item);
  }
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

const bytesOf = (base64url: string): string =>
  atob(base64url.replace(/-/g, "+").replace(/_/g, "/"));
