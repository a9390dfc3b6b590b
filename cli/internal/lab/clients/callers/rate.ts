// Prints the calls a second of one lap.
//
// usage: node rate.js tidelock|postgres HOST:PORT transfer|read CALLERS ACCOUNTS WARM LAP

import { Client } from "tidelock";

const [system, address, load] = process.argv.slice(2);
const [callers, accounts, warmUp, lapSeconds] = process.argv.slice(5).map(Number);

const account = (): number => 1 + Math.floor(Math.random() * accounts);

function tidelockCaller(): () => Promise<unknown> {
  const client = new Client(`http://${address}`);
  if (load === "read") return () => client.query("balance", [account()]);
  return () => client.call("transfer", [account(), account(), 1]);
}

function postgresCaller(): () => Promise<unknown> {
  const { Pool } = require("pg");
  const pool = new Pool({ connectionString: `postgresql://postgres@${address}`, max: callers });
  const run = (text: string, ...values: number[]) => pool.query({ name: load, text, values });
  if (load === "read") return () => run("select n from balances where id = $1", account());
  return () => run("select transfer($1, $2, 1)", account(), account());
}

async function lap(call: () => Promise<unknown>, seconds: number): Promise<number> {
  const begin = performance.now();
  let count = 0;
  const repeat = async (): Promise<void> => {
    do {
      await call();
      count++;
    } while (performance.now() < begin + seconds * 1000);
  };
  await Promise.all(Array.from({ length: callers }, repeat));
  return (count * 1000) / (performance.now() - begin);
}

async function main(): Promise<void> {
  const call = system === "tidelock" ? tidelockCaller() : postgresCaller();
  await lap(call, warmUp);
  console.log(String(await lap(call, lapSeconds)));
  process.exit(0);
}

void main();
