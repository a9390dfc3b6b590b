// Is only compiled and bundled, against the installed package.

import { Client, Refused, Unknown } from "tidelock";
import { useFollow } from "tidelock/react";

export function useLeft(shop: Client): string {
  const { value, loading, error } = useFollow<number>(shop, "left", { item: "tea" });
  // @ts-expect-error: there may be no value yet
  value.toFixed();
  if (loading) return "";
  return error ? error.code : value.toFixed();
}

export const soon = (shop: Client) => shop.follow<number>("left").next({ timeout: 1 });

export async function signUp(shop: Client, name: string): Promise<Client> {
  const isNew: boolean = await shop.createMachine(name, { like: "template", maxSize: 1 << 20 });
  // @ts-expect-error: like is missing
  await shop.createMachine(name, {});
  if (!isNew) await shop.dropMachine(name, { timeout: 5 });
  return shop.on(name);
}

export async function use(shop: Client): Promise<string> {
  try {
    const left: number = await shop.call<number>("buy", { item: "tea" }, { wait: 1 });
    // @ts-expect-error: there is no such level
    await shop.query("left", [left], { read: "fast" });
  } catch (error) {
    if (error instanceof Refused) return error.code;
    if (error instanceof Unknown) return error.key;
  }
  for await (const event of shop.watch<string>("sold")) {
    if (event.kind === "event") return event.value;
    // @ts-expect-error: lost events have no value
    return event.value;
  }
  return "";
}
