// Takes the place of node:test in a released file, and runs the tests that use only the public API.
//
// The package exports nothing else, but for the members of a client that its types call private.
// A test is left out if its statement names one of those or reads a message, if that or an import
// matches LEAVE_OUT, or if the file needs a variable TIDELOCK_* that is not set. In the others, the
// text of an error is not compared.
//
// ONLY_TESTS may name tests, one on each line. The exit code is 0 if every test has ended. An
// uncaught error fails the check UNCAUGHT, which needs all tests to be repeated.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import nodeTest from "node:test";

export * from "node:test";

const TIMEOUT_MS = 120_000; // of a test
const LINGER_MS = 3000; // after the last test, since a failed one may leave sockets open
const UNCAUGHT = "no error goes uncaught";

const { setTimeout } = globalThis; // some tests replace it
const file = process.argv[1];
const source = readFileSync(file, "utf8");
const named = (process.env.ONLY_TESTS ?? "").split("\n").filter(Boolean);
const only = named.includes(UNCAUGHT) ? [] : named;
const members = readFileSync("released-client.d.ts", "utf8").matchAll(/private (?:readonly )?(\w+)/g);
const hidden = new RegExp(`\\bclient\\.(${[...members].map((found) => found[1]).join("|")})\\b`);
let [declared, ended] = [0, 0];

for (const [variable] of source.matchAll(/\bTIDELOCK_[A-Z_]+\b/g)) {
  if (variable in process.env) continue;
  console.log(`ok - all # SKIP it needs ${variable}`);
  process.exit(0);
}

for (const name of ["throws", "rejects"]) {
  const check = assert[name];
  assert[name] = (action, expected, ...rest) => check(action, withoutWording(expected), ...rest);
}

for (const event of ["unhandledRejection", "uncaughtException"]) {
  process.on(event, (error) => console.log(`\nnot ok - ${UNCAUGHT}\n  ${event}: ${error?.stack ?? error}`));
}

process.on("exit", () => {
  if (declared > 0 && ended === declared) process.exitCode = 0;
});

function withoutWording(expected) {
  if (expected instanceof RegExp) return Error;
  if (expected?.constructor !== Object) return expected;
  const fields = Object.entries(expected).filter(([name]) => name !== "message");
  return fields.length > 0 ? Object.fromEntries(fields) : Error;
}

/** Returns the statements of the file that are being executed, each with its indented lines. */
function callers() {
  const lines = source.split("\n");
  const depth = (line) => (line.trim() ? line.search(/\S/) : Infinity);
  const frames = new Error().stack.split("\n").filter((frame) => frame.includes(file));
  return frames.map((frame) => {
    const [first, ...rest] = lines.slice(Number(/:(\d+):\d+\)?$/.exec(frame)[1]) - 1);
    const end = rest.findIndex((line) => depth(line) <= depth(first));
    return [first, ...rest.slice(0, end < 0 ? rest.length : end)].join("\n");
  }).join("\n");
}

/** Returns why a test with this source is left out, or false. */
function obstacle(text) {
  if (hidden.test(text)) return `it is not public: ${hidden.exec(text)[0]}`;
  const found = new RegExp(process.env.LEAVE_OUT).exec(source.match(/^import .*/gm) + text);
  if (found) return `it uses ${found[0]}`;
  return /\.message\b|\{ message \}/.test(text) && "it reads a message";
}

export function test(name, ...rest) {
  const [body, options] = [rest.pop(), rest.pop()];
  const skip = only.length > 0 && !only.includes(name) ? "it is not repeated" : obstacle(callers());
  declared++;
  return nodeTest(name, { timeout: TIMEOUT_MS, ...options, ...(skip && { skip }) }, body).then(() => {
    if (++ended < declared) return;
    setTimeout(() => ended === declared && process.exit(), LINGER_MS).unref();
  });
}

export default Object.assign(test, nodeTest);
