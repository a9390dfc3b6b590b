// order.mjs URL,... MACHINE,... TOKEN...: starts commands without waiting for earlier ones. The
// tokens are two of each user.
//
// A line of the input starts the writers. The next line makes them pause, and the outcomes are
// printed. cli/internal/lab/e2e/sdk_order_test.go runs the program, and checks the outcomes.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { Client, TidelockError } from "tidelock";

const [urls, machines] = process.argv.slice(2, 4).map((list) => list.split(","));
const tokens = process.argv.slice(4);
const current = new AsyncLocalStorage();
const sometimes = (n) => Math.random() * n < 1;
const anyOf = (list) => list[Math.floor(Math.random() * list.length)];
let isPaused = true;
let lastNumber = 0;

async function token() {
  const chosen = current.getStore();
  if (sometimes(4)) await setTimeout(Math.random() * 20);
  return chosen;
}

const client = new Client(urls, { token, attempt: 2, timeout: 120 });

/** Starts a command that is refused, waits, or is given up. None may hold up later ones. */
function disturb() {
  const call = anyOf([
    ["refuse", []], ["take", [], { wait: 1 }], ["append", ["lost", 0], { timeout: 0.01 }],
    ["append", { unknown: 1 }],
  ]);
  return client.on(anyOf(machines)).call(...call).catch((error) => assert.ok(error instanceof TidelockError));
}

/** Starts a command, and resolves to its outcome. */
async function append(writer, hasKey) {
  const outcome = { Machine: anyOf(machines), Writer: writer, Number: ++lastNumber, IsUnordered: hasKey };
  const [view, key] = [client.on(outcome.Machine), hasKey ? `k${outcome.Number}` : undefined];
  try {
    outcome.Place = await view.call("append", [writer, outcome.Number], { key });
  } catch (error) {
    if (!(error instanceof TidelockError)) throw error;
    return { ...outcome, Error: `${error.name} ${error.code}` };
  }
  if (sometimes(30)) assert.ok(await view.query("length", [writer]) >= outcome.Place);
  return outcome;
}

/** Resolves to the outcomes of a user's commands, in the order of their starts. */
async function write(writer, own, hasKeys) {
  const [outcomes, others] = [[], []];
  const start = () => {
    outcomes.push(append(writer, hasKeys && sometimes(5)));
    if (sometimes(30)) others.push(disturb());
  };
  for (let wave = 0; !isPaused; wave++) {
    const renewed = own[Math.floor(wave / 20) % own.length];
    for (let n = Math.random() * 8; n > 0; n--) current.run(renewed, start);
    await setTimeout(Math.random() * 10);
    await outcomes[outcomes.length - 200];
  }
  await Promise.all(others);
  return Promise.all(outcomes);
}

async function main() {
  let writers;
  for await (const line of createInterface(process.stdin)) {
    isPaused = line === "pause";
    if (isPaused) {
      console.log(JSON.stringify((await writers).flat()));
    } else {
      writers = Promise.all([write("node", tokens.slice(0, 2), false), write("keys", tokens.slice(2), true)]);
      console.log("writing");
    }
  }
  await client.close();
  console.log("closed");
}

main();
