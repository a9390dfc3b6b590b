// Runs jobs of queue.lua, one at a time. usage: [RAFT_TOKEN=…] node worker.mts URL…

import { Client, TidelockError } from "tidelock";

declare const process: { argv: string[]; env: Record<string, string | undefined> }; // or @types/node
type Job = { id: number; token: number; attempt: number; payload: unknown };

const queue = new Client(process.argv.slice(2), { token: process.env.RAFT_TOKEN });
const leaseMs = Number(process.env.LEASE_MS ?? 30000);
const mistakes = /^(unauthenticated|forbidden|no_machine|unknown_command|bad_arguments|bad_lease)$/;

/** Your job. It can run twice, so make it safe to repeat. An exception has it retried. */
async function work(payload: unknown): Promise<void> {
  console.log("working on", payload);
}

/** Repeats a call through an outage. Returns null if the lease has ended. */
async function call(command: string, args: unknown[], wait = 0): Promise<unknown> {
  for (;;) {
    try {
      return await queue.call(command, args, { wait });
    } catch (error) {
      if (!(error instanceof TidelockError) || mistakes.test(error.code)) throw error;
      if (error.code === "not_yours") return null;
      console.error(`${command}: ${error.message}`);
      await new Promise((resolve) => setTimeout(resolve, 1000));
    }
  }
}

async function main(): Promise<never> {
  for (;;) {
    const job = (await call("take", [leaseMs], 60)) as Job | null;
    if (!job) continue;
    const renewing = setInterval(() => call("heartbeat", [job.id, job.token]), leaseMs / 3);
    await work(job.payload).then(
      () => call("done", [job.id, job.token]),
      (error) => call("failed", [job.id, job.token, String(error)]),
    );
    clearInterval(renewing);
  }
}

main();
