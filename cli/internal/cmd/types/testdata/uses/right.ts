// Calls that tsc accepts, with the results that a node gives.
import { Client } from "tidelock";
import { AwkwardClient, type Json, type Tree } from "./of_testdata_awkward.js";

function same(got: unknown, want: unknown): void {
  const [a, b] = [JSON.stringify(got), JSON.stringify(want)];
  if (a !== b) throw new Error(`got ${a}, want ${b}`);
}

export async function main(url: string): Promise<void> {
  const a = await new AwkwardClient(new Client(url));
  const first = ["k", 1, "", true, "i", ""];
  same(await a.put({ key: "k", self: 1, wait: true, idempotency_key: "i" }, { key: "ts" }), first);
  same([await a.getUser(), await a.getUser_({ userId: 1, user_id: "b" })], ["camel", "snake 1b"]);
  same([await a.then_(), await a.followPut(), await a.queryPut()], ["then", "follow_put", "query_put"]);
  same(await a.constructor_([1, 2]), null);
  same(await a.import(["a", 2, "b", true]), ["a", 2, "b", true]);
  const json: Json = { a: [1, { b: "c" }] };
  same(await a.class({ new: json, this: -1 }), json);

  const tree: Tree = { value: 1, children: [{ value: 2, children: [] }] };
  const map = { from: "f", "content-type": "t", __secret: 1, str: "s", private: true };
  const answer = await a.client_({ tree, map, counts: { a: 1 }, list: ["a"], promise: null });
  same(answer.ok && answer.tags.a, 3);
  const byId = await a.async({ by_id: new Map([[7, "x"]]), by_level: { low: [{ n: 1 }] } });
  same(byId instanceof Map && byId.get(7), "x");
  same(await a.async({ by_id: new Map([[1, "x"]]), matrix: [[1, "a"]] }), ["x"]);
  same(await a.async({ by_id: new Map() }), []);

  same((await a.queryPut_({ read: "r" }, { read: "stale" })).read, "r");
  for await (const result of a.followPut_({ read: "f" })) {
    same(result.read, "f");
    break;
  }

  for (const id of [1, 2, 3]) await a.visit({ id });
  const pages: number[][] = [];
  for await (const page of a.pagesVisits({ page: 2 }, { read: "stale" })) {
    pages.push(page.rows.map(([id, visit]) => id + visit.at));
  }
  same(pages, [[6, 7], [8]]);
  const empty = [await a.nothing()];
  for await (const page of a.pagesNothing()) empty.push(page);
  same(empty, [{ rows: [] }, { rows: [] }]);
  same(await a.maybe({ converted: ["k", 1] }), null);

  const at = new Date(5);
  const dated = await a.dated({ at, date: { at: 6, later: [{ at }] }, other: at });
  same([dated.at + 1, dated.date?.later, dated.other], [6, [{ at: 5 }], at.toJSON()]);
  same(await a.dated(dated), dated);
  const text = at.toJSON();
  same(await a.client.query("dated", [at]), { at: 5 }); // the node converts it
  const stamps = [{ k: "a", v: at }, { k: "b", v: at }] as const;
  const stamped = [{ k: "a", v: 5 }, { k: "b", v: text }];
  same(await a.stamp([stamps, [at, at], at]), [stamped, [text, 5], text]);
  same(await a.stamp([new Map([[1, stamps[0]]]), [1, "never"]]), [[stamped[0]], [1, "never"]]);
  same(stamps[0].v.getTime(), 5);
  for await (const page of a.pagesSince({ at })) same(page.at, 5);
  for await (const result of a.followDated({ at })) {
    same(result.at, 5);
    break;
  }
  await a.client.close();
}
