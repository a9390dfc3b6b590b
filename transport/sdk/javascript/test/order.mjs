// order.mjs URL TOKEN...: starts commands without waiting for earlier ones, until its input ends.
// The tokens are two of each user. cli/internal/lab/e2e/sdk_order_test.go runs it.
//
// The command add returns a count, so the n-th that is started must return n.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { setTimeout } from "node:timers/promises";
import { Client, TidelockError } from "tidelock";

const [url, ...tokens] = process.argv.slice(2);
const current = new AsyncLocalStorage();
const sometimes = (n) => Math.random() * n < 1;
let isOver = false;
process.stdin.on("end", () => (isOver = true)).resume();

async function token() {
  const chosen = current.getStore();
  if (sometimes(4)) await setTimeout(Math.random() * 20);
  return chosen;
}

const client = new Client(url, { token, attempt: 2, timeout: 120 });

/** Starts a command that is refused, waits, or is given up. None may hold up later ones. */
function disturb(name) {
  const [command, args, options] = [
    ["refuse", ["no"], {}], ["take", ["none"], { wait: 1 }], ["add", [`${name} lost`], { timeout: 0.01 }],
    ["add", { unknown: 1 }, {}],
  ][Math.floor(Math.random() * 4)];
  return client.call(command, args, options).catch((error) => assert.ok(error instanceof TidelockError));
}

/** Resolves to the results of a user's commands, in the order of their starts. */
async function write(name, own, hasKeys) {
  const [results, others] = [[], []];
  const start = () => {
    const key = hasKeys && sometimes(5) ? `${name}-${results.length}` : undefined;
    results.push(client.call("add", [name], { key }).then((count) => ({ key, count })));
    if (sometimes(30)) others.push(disturb(name));
  };
  for (let wave = 0; !isOver; wave++) {
    const renewed = own[Math.floor(wave / 20) % own.length];
    for (let n = Math.random() * 8; n > 0; n--) current.run(renewed, start);
    await setTimeout(Math.random() * 10);
    await results[results.length - 200];
  }
  await Promise.all(others);
  return Promise.all(results);
}

async function check(name, own, hasKeys) {
  const results = await write(name, own, hasKeys);
  const ascending = (counts) => [...counts].sort((a, b) => a - b);
  const ordered = results.filter(({ key }) => !key).map(({ count }) => count);
  assert.deepEqual(ordered, ascending(ordered), `${name}: commands have changed places`);
  assert.deepEqual(ascending(results.map(({ count }) => count)), results.map((_, i) => i + 1));
  console.log(name, results.length);
}

Promise.all([check("node", tokens.slice(0, 2), false), check("keys", tokens.slice(2), true)])
  .then(() => client.close());
