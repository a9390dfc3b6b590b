// Each case breaks a right history in one way, which the ledger must notice.

import { rejects } from "node:assert";
import { test } from "node:test";
import type { Order } from "./build/shop.js";
import { Ledger, PRODUCTS, STOCK } from "./ledger.js";

/** Begins with one open order, which is `order` in the shop. */
function history() {
  const ledger = new Ledger(60_000);
  const sent = { customer: "ann", lines: [{ product: "product-0", count: 2 }], details: { a: [] } };
  const order: Order = {
    ...sent, id: 1, placed: 1, status: "open", cents: 100, revision: 0, declined: 0, timer: "t",
  };
  const entry = ledger.placed(sent, order, Date.now());
  const audit = (...orders: Order[]) => ledger.audit(
    (async function* () { yield* orders; })(),
    PRODUCTS.map((product) => ({ ...product, free: STOCK - 2, reserved: 2 })),
  );
  const ship = () => {
    ledger.paying(entry);
    ledger.charged(1, 100, "key", "ch");
    ledger.charged(1, 100, "key", "ch");
    ledger.shipped(1, "P");
  };
  return { ledger, sent, order, entry, audit, ship };
}

const cases: [RegExp, (h: ReturnType<typeof history>) => unknown][] = [
  [/lost: order 1$/, (h) => h.audit()],
  [/lost: order 1, whose id/, (h) => h.ledger.placed(h.sent, h.order, 0)],
  [/lost: order 1$/, (h) => h.ledger.compare(h.order, undefined, 0)],
  [/stuck: order 1/, (h) => ((h.entry.keptUntil = 0), h.ledger.compare(h.order, undefined, 0))],
  [/lost: a change/, (h) => h.ledger.changed(h.entry, {}, h.order, 0)],
  [/lost: the timer/, (h) => h.ledger.expired(h.entry, h.order)],
  [/doubled: a change/, (h) => h.ledger.changed(h.entry, {}, { ...h.order, revision: 2 }, 0)],
  [/doubled: order 2 is deleted, or/, (h) => h.audit(h.order, { ...h.order, id: 2 })],
  [/doubled: order 1 is deleted/, (h) => (h.ledger.removed(h.entry, h.order, 0), h.audit(h.order))],
  [/doubled: 2 orders have taken 3 ids/, (h) => {
    h.ledger.placed(h.sent, { ...h.order, id: 3 }, 0);
    return h.audit(h.order, { ...h.order, id: 3 });
  }],
  [/doubled: the charge/, (h) => (h.ship(), h.ledger.charged(1, 100, "other", "ch"))],
  [/doubled: the charge of 2/, (h) => h.ledger.charged(2, 100, "key", "ch")],
  [/doubled: order 1 is shipped/, (h) => (h.ship(), h.ledger.shipped(1, "P"))],
  [/wrong: 99 cents/, (h) => (h.ledger.paying(h.entry), h.ledger.charged(1, 99, "key", "ch"))],
  [/wrong: got .*"a":{}/, (h) => h.audit({ ...h.order, details: { a: {} } })],
  [/wrong: got .*"open"/, (h) => h.audit({ ...h.order, timer: undefined })],
  [/wrong: got .*"timer"/, (h) => ((h.ledger.convertedAt = 0), h.audit(h.order))],
  [/wrong: .* in stock/, (h) => (h.ship(), h.audit(h.entry.order))],
];

test("a right history passes", async () => {
  const h = history();
  await h.audit(h.order);
});

for (const [want, fault] of cases) {
  test(want.source, () => rejects(async () => fault(history()), want));
}
