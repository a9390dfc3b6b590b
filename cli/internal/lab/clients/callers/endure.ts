// Makes as many calls as each line of the input says, and then prints the tally of errors.
//
// usage: node endure.js URL CALLERS

import { createInterface } from "node:readline";
import { Client, Refused, TidelockError } from "tidelock";

const MAX_FAILURES = 5; // of one call

const client = new Client(process.argv[2]);
const counts = new Array<number>(Number(process.argv[3])).fill(0);
const tally = { repeated: 0, refused: {} as Record<string, number> };

async function step(name: string): Promise<unknown> {
  let key: string | undefined; // repeats a call whose outcome is unknown
  for (let failures = 1; ; failures++) {
    try {
      return await client.call("step", [name], { key });
    } catch (error) {
      if (!(error instanceof TidelockError) || failures === MAX_FAILURES) throw error;
      if (error instanceof Refused) {
        tally.refused[error.code] = (tally.refused[error.code] ?? 0) + 1;
        key = undefined;
      } else {
        tally.repeated++;
        key = error.key;
      }
    }
  }
}

async function work(caller: number, calls: number): Promise<void> {
  const name = `node-${caller}`;
  for (let i = 0; i < calls; i++) {
    const result = await step(name);
    if (result !== `${name} ${++counts[caller]} `.padEnd(1000, ".")) {
      throw new Error(`call ${counts[caller]} of ${name} has returned ${String(result).slice(0, 40)}`);
    }
  }
}

async function main(): Promise<void> {
  for await (const line of createInterface({ input: process.stdin })) {
    await Promise.all(counts.map((_, i) => work(i, Math.floor((Number(line) + i) / counts.length))));
    console.log(JSON.stringify(tally));
  }
  await client.close();
}

void main();
