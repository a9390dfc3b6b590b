// tsc must refuse each marked line, and no other.
import type { BankClient } from "./of_bank_bank.js";
import type { AwkwardClient } from "./of_testdata_awkward.js";
import type { ShopClient } from "./of_testdata_shop.js";

export async function f(shop: ShopClient, a: AwkwardClient, bank: BankClient) {
  const order = await shop.placeOrder({ customer: "ann", lines: [{ item: "tea", count: 2 }] });
  shop.placeOrders({ customer: "ann", lines: [] }); // wrong
  shop.placeOrder({ customer: "ann" }); // wrong
  shop.placeOrder({ customer: "ann", lines: [], notes: "" }); // wrong
  shop.placeOrder({ customer: "ann", lines: [{ item: "tea", count: "two" }] }); // wrong
  shop.placeOrder({ customer: "ann", lines: [] }, { read: "stale" }); // wrong
  order.status = "sent"; // wrong
  order.note.length; // wrong
  order.id.length; // wrong
  (await shop.order({ id: 1 })).id; // wrong
  for await (const newest of shop.followOrder({ id: 1 })) newest?.total; // wrong
  a.class({ new: { a: [Symbol()] } }); // wrong
  a.class({ this: 4 }); // wrong
  a.client_({ tree: { value: 1, children: [{ value: "2", children: [] }] } }); // wrong
  a.async({ by_id: new Map([["a", "b"]]) }); // wrong
  a.async({ by_id: [], by_level: { middle: [] } }); // wrong
  a.put({ key: "k", self: 1, wait: true, result: "no table" }); // wrong
  a.import([1]); // wrong
  a.getUser({ id: 1 }); // wrong
  a.maybe({ converted: [1, "k"] }); // wrong
  for await (const page of a.pagesVisits({ page: 2 })) page.rows[0][1].when; // wrong
  (await a.visits({ page: 2 })).rows[0][0].length; // wrong
  a.visit({ id: new Date() }); // wrong
  (await a.dated({ at: new Date() })).at.getTime(); // wrong
  bank.none(); // wrong
}
