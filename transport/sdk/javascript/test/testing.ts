// Is only compiled, against the installed package.

import type { Client } from "tidelock";
import { type Machine, startMachine, withMachine } from "tidelock/testing";

export async function use(): Promise<number> {
  const machine: Machine = await startMachine("shop.lua", { flags: ["--seed", "1"] });
  const ann: Client = machine.asUser("ann", { tenant: "acme" });
  // @ts-expect-error: flags are an array
  await startMachine("shop.lua", { flags: "--seed 1" });
  return withMachine(new URL("file:///shop.lua"), () => ann.query<number>("left"));
}
