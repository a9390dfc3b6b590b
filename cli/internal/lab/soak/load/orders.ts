// Draws the contents of orders.

import type { Order } from "./build/shop.js";
import { PRODUCTS } from "./ledger.js";

const TEXT = Array.from({ length: 900 }, (_, i) => (i * 7919).toString(36)).join(" ");
const ODD = ["", "Zoë", "東京都", "🫖", 'a "b"\n\\', "007", 0, -1.5, 2 ** 53 - 1, true, false];

/** Returns an integer from 0 to n - 1. */
export function below(n: number): number {
  return Math.floor(Math.random() * n);
}

export function drawLines(): Order["lines"] {
  return Array.from({ length: 1 + below(1 + below(12)) }, () => ({
    product: `product-${below(PRODUCTS.length)}`,
    count: 1 + below(5),
  }));
}

/**
 * Returns JSON of up to about 5 KiB, mostly short. The usual length rises and falls once in each
 * period, in milliseconds, so that new rows do not fit the gaps of old ones.
 */
export function drawDetails(period: number): Order["details"] {
  const usual = 350 + 250 * Math.sin((2 * Math.PI * Date.now()) / period);
  const details: Order["details"] = { note: text(below(50) === 0 ? 4000 : usual) };
  if (below(2)) details.address = { street: text(40), zip: below(99999), name: odd() };
  if (below(3) === 0) details.tags = Array.from({ length: below(6) }, () => text(12));
  if (below(3) === 0) details[`field-${below(1e6)}`] = nested(3);
  if (below(20) === 0) details["@type"] = odd();
  return details;
}

function nested(depth: number): unknown {
  if (depth === 0 || below(3) === 0) return odd();
  const items = Array.from({ length: below(4) }, () => nested(depth - 1));
  if (below(2)) return items.map((item) => (below(8) === 0 ? null : item));
  return Object.fromEntries(items.map((item) => [String(below(100)), item]));
}

function odd(): unknown {
  return ODD[below(ODD.length)];
}

function text(most: number): string {
  const from = below(200);
  return TEXT.slice(from, from + below(most));
}
