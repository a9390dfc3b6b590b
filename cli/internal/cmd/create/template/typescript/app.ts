import { Refused } from "tidelock";
import type { CLASS } from "./client.js";

/** Sells an item, and returns a message for the customer. */
export async function sell(shop: CLASS, item: string, count: number): Promise<string> {
  try {
    const left = await shop.buy({ item, count });
    return `sold ${count} ${item}, ${left} left`;
  } catch (error) {
    if (!(error instanceof Refused && error.code === "sold_out")) throw error;
    return `sorry, only ${await shop.left({ item })} ${item} left`;
  }
}
