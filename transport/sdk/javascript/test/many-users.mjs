// many-users.mjs URL,... MACHINE: calls for many users with one client. Each caller starts calls
// without waiting for its earlier ones.
//
// A line of the input lists the callers and starts them. The next line makes them pause, and the
// outcomes are printed. cli/internal/lab/e2e/sdk_users_test.go runs the program, and checks them.

import { AsyncLocalStorage } from "node:async_hooks";
import { createInterface } from "node:readline";
import { Client, TidelockError } from "tidelock";

const AHEAD = 3; // calls of a caller that are under way
const COMMANDS = ["sign", "sign", "sign", "sign", "sign", "object"];
const QUERIES = ["greet", "doubt"];

const [urls, machine] = process.argv.slice(2);
const sometimes = (n) => Math.random() * n < 1;
const anyOf = (list) => list[Math.floor(Math.random() * list.length)];
let isPaused = true;
let lastNumber = 0;

const current = new AsyncLocalStorage(); // the tokens that a call has yet to get; the last stays
function token() {
  const tokens = current.getStore();
  return tokens.length > 1 ? tokens.shift() : tokens[0];
}

const client = new Client(urls.split(","), { token, machine, attempt: 2, timeout: 120 });

/** Starts a call, and resolves to its outcome. */
async function call({ User, Tenant }) {
  const [name, number] = [anyOf([...COMMANDS, ...QUERIES]), ++lastNumber];
  const signal = sometimes(40) ? AbortSignal.timeout(Math.floor(Math.random() * 20)) : undefined;
  const key = sometimes(8) ? `k${number}` : undefined;
  const outcome = {
    User, Tenant, Writer: User, Function: name, Number: number,
    IsCancelled: Boolean(signal), IsUnordered: Boolean(key),
  };
  try {
    const { signature, place } = await (QUERIES.includes(name) ?
      client.query(name, [number], { signal }) : client.call(name, [number], { signal, key }));
    return { ...outcome, Answer: signature, Place: place };
  } catch (error) {
    if (signal && error === signal.reason) return { ...outcome, Error: "Refused cancelled" };
    if (!(error instanceof TidelockError)) throw error;
    const message = error.message.slice(`${error.code}: `.length);
    return { ...outcome, Answer: message, Error: `${error.name} ${error.code}` };
  }
}

async function work(caller) {
  const outcomes = [];
  while (!isPaused) {
    const first = sometimes(4) ? caller.Brief : caller.Lasting;
    outcomes.push(current.run([first, caller.Lasting], call, caller));
    await outcomes[outcomes.length - AHEAD];
  }
  return Promise.all(outcomes);
}

async function main() {
  let callers;
  for await (const line of createInterface(process.stdin)) {
    isPaused = line === "pause";
    if (isPaused) {
      console.log(JSON.stringify((await callers).flat().sort((a, b) => a.Number - b.Number)));
    } else {
      callers = Promise.all(JSON.parse(line).map(work));
      console.log("calling");
    }
  }
  await client.close();
  console.log("closed");
}

main();
