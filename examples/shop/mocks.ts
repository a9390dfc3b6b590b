// Stands in for what a real shop gets elsewhere: a web server, a login provider that accepts any
// name, and a payment provider. Let it listen on loopback only.

import { createHash, generateKeyPairSync, randomUUID, sign } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";

export type Answer = [status: number, type: string, body: string];

/** The payment provider declines a higher amount. */
export const MAX_CENTS = 100_00;

const { publicKey, privateKey } = generateKeyPairSync("ed25519");
const kid = randomUUID();

const json = (value: object): Answer => [200, "application/json", JSON.stringify(value)];
const encode = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url");

/** Returns a JSON Web Token. */
export function login(url: string, name: string, seconds = 3600): string {
  const claims = { iss: url, aud: "shop", sub: name, exp: Math.floor(Date.now() / 1e3 + seconds) };
  const text = `${encode({ alg: "EdDSA", kid })}.${encode(claims)}`;
  return `${text}.${sign(null, Buffer.from(text), privateKey).toString("base64url")}`;
}

/** A request may arrive twice. The same idempotency key must give the same charge. */
export function charge(body: string, key: string): Answer {
  if (JSON.parse(body).cents > MAX_CENTS) return [402, "text/plain", "declined"];
  return json({ id: `ch_${createHash("sha256").update(key).digest("hex").slice(0, 12)}` });
}

export function serve(url: string, payments = charge): void {
  const routes: Record<string, (body: string, key: string) => Answer> = {
    "GET /": () => [200, "text/html", readFileSync("index.html", "utf8")],
    "GET /page.js": () => [200, "text/javascript", readFileSync("build/page.js", "utf8")],
    "GET /.well-known/openid-configuration": () => json({ issuer: url, jwks_uri: `${url}/keys` }),
    "GET /keys": () => json({ keys: [{ ...publicKey.export({ format: "jwk" }), kid }] }),
    "POST /login": (name) => [200, "text/plain", login(url, name)],
    "POST /charges": payments,
  };
  const { hostname, port } = new URL(url);
  createServer(async (request, response) => {
    let answer: Answer;
    try {
      let body = "";
      for await (const text of request.setEncoding("utf8")) body += text;
      const route = routes[`${request.method} ${request.url}`];
      answer = route?.(body, String(request.headers["idempotency-key"])) ?? [404, "text/plain", ""];
    } catch (error) {
      answer = [400, "text/plain", String(error)];
    }
    response.writeHead(answer[0], { "content-type": answer[1] }).end(answer[2]);
  }).listen(Number(port), hostname);
}
