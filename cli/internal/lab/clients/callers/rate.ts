// Reads the seconds of a lap from each line, and prints its calls a second.
//
// usage: node rate.js tidelock|pg|pg-joined URL transfer|read CALLERS ACCOUNTS MACHINE TOKENS
//
// Only Tidelock uses MACHINE and TOKENS. TOKENS is empty, or a file with a token on each line. If
// the file has several tokens, each call is made for a random one of their users.

import { AsyncLocalStorage } from "node:async_hooks";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { Client } from "tidelock";

type Caller = () => Promise<unknown>;
type Statement = (values: unknown[]) => Promise<{ rows: unknown[][] }>;

const [driver, url, load] = process.argv.slice(2);
const [callerCount, accounts] = process.argv.slice(5, 7).map(Number);
const [machine, tokensPath] = process.argv.slice(7);
const isRead = load === "read";

const sql = isRead ? "select n from balances where id = $1" : "select transfer($1, $2, 1)";
const joinedSQL = isRead
  ? "select (select n from balances where id = a) from unnest($1::int[]) a"
  : "select transfer(a, b, 1) from unnest($1::int[], $2::int[]) calls(a, b)";

const account = (): number => 1 + Math.floor(Math.random() * accounts);
const sqlArgs = (): number[] => (isRead ? [account()] : [account(), account()]);

function check(result: unknown): void {
  // pg returns a bigint as text.
  if (isRead ? Number(result) > 0 : result === "OK") return;
  throw new Error(`a ${load} through ${driver} returned ${String(result)}`);
}

function tidelockCaller(): Caller {
  const tokens = tokensPath ? readFileSync(tokensPath, "utf8").split("\n") : [];
  if (tokens.length < 2) return loadOf(new Client(url, { machine, token: tokens[0] }));
  const user = new AsyncLocalStorage<string>();
  const call = loadOf(new Client(url, { machine, token: () => user.getStore() ?? null }));
  return () => user.run(tokens[Math.floor(Math.random() * tokens.length)], call);
}

function loadOf(client: Client): Caller {
  if (isRead) return () => client.query("balance", [account()]);
  return () => client.call("transfer", [account(), account(), 1]);
}

// Returns a prepared statement on a connection of its own.
async function prepare(text: string): Promise<Statement> {
  const connection = new (require("pg").Client)(url);
  await connection.connect();
  return (values) => connection.query({ name: load, text, values, rowMode: "array" });
}

async function pgCaller(): Promise<Caller> {
  const run = await prepare(sql);
  return async () => (await run(sqlArgs())).rows[0][0];
}

// Collects the calls that are made while a statement runs, and sends them as the next statement,
// with an array for each argument. They share a commit, and each gets its own row of the result.
async function joinedCaller(): Promise<Caller> {
  const run = await prepare(joinedSQL);
  const waiting: { args: number[]; resolve(result: unknown): void }[] = [];
  let isSending = false;
  const send = async (): Promise<void> => {
    while (waiting.length > 0) {
      const calls = waiting.splice(0);
      const { rows } = await run(calls[0].args.map((_, i) => calls.map((call) => call.args[i])));
      calls.forEach((call, i) => call.resolve(rows[i][0]));
      await new Promise<void>((resolve) => setImmediate(resolve)); // the callers call again
    }
    isSending = false;
  };
  return () =>
    new Promise((resolve) => {
      waiting.push({ args: sqlArgs(), resolve });
      if (!isSending) queueMicrotask(send); // an error ends the process
      isSending = true;
    });
}

async function connect(): Promise<Caller[]> {
  if (driver === "pg") return Promise.all(Array.from({ length: callerCount }, pgCaller));
  const shared = driver === "tidelock" ? tidelockCaller() : await joinedCaller();
  return Array.from({ length: callerCount }, () => shared);
}

async function lap(callers: Caller[], seconds: number): Promise<number> {
  const begin = performance.now();
  let count = 0;
  const repeat = async (call: Caller): Promise<void> => {
    do {
      check(await call());
      count++;
    } while (performance.now() < begin + seconds * 1000);
  };
  await Promise.all(callers.map(repeat));
  return (count * 1000) / (performance.now() - begin);
}

async function main(): Promise<void> {
  const callers = await connect();
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(String(await lap(callers, Number(line))));
  }
  process.exit(0);
}

void main();
