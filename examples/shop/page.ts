// The page of the shop. It calls the nodes directly, as the customer who has logged in.

import { Client, Refused, type Stream, Unknown } from "tidelock";
import { type Order, type Product, ShopClient } from "./build/shop.js";

const NODES = ["http://127.0.0.1:8101", "http://127.0.0.1:8102", "http://127.0.0.1:8103"];

const shop = new ShopClient(new Client(NODES, { token }));
let login = { token: "", renewAt: 0 };

/** Runs before each request. Ask the library of your login provider here. */
async function token(): Promise<string> {
  if (Date.now() >= login.renewAt) {
    const response = await fetch("/login", { method: "POST", body: input("name") });
    if (!response.ok) throw new Error(`the login has answered ${response.status}`);
    login = { token: await response.text(), renewAt: Date.now() + 10 * 60_000 };
  }
  return login.token;
}

function productRow({ name, cents, free }: Product): HTMLElement {
  const lines = [{ product: name, count: 1 }];
  const place = () => shop.place({ lines, details: { note: input("note") } });
  return row(name, price(cents), `${free} left`, [button("Order", name, place)]);
}

function orderRow({ id, lines, cents, status, declined, details }: Order): HTMLElement {
  const text = lines.map((line) => `${line.count} ${line.product}`).join(", ");
  const pay = button("Pay", id, () => shop.pay({ id }));
  const remove = button("Delete", id, () => shop.remove({ id }));
  const buttons = { open: [pay, remove], paying: [], paid: [], shipped: [remove] }[status];
  const state = status === "open" && declined > 0 ? "declined" : status;
  return row(details.note ? `${text} (${details.note})` : text, price(cents), state, buttons);
}

/** Shows each result of a followed query. The stream goes on at another node if its node fails. */
async function show<T>(id: string, results: Stream<T>, rows: (result: T) => HTMLElement[]) {
  for await (const result of results) {
    const focused = document.activeElement?.id ?? "";
    element(id).replaceChildren(...rows(result));
    document.getElementById(focused)?.focus();
  }
}

function report(error: unknown): void {
  let text = error instanceof Refused ? error.message : String(error);
  if (error instanceof Unknown) text = "No answer. Look at your orders before you try again.";
  element("problem").textContent = text;
}

function onStatus(online: boolean): void {
  element("connection").textContent = online ? "" : "offline";
}

element("login").onsubmit = (event) => {
  event.preventDefault();
  element("who").textContent = input("name");
  element("login").hidden = true;
  element("lists").hidden = false;
  show("products", shop.followProducts({ onStatus }), (all) => all.map(productRow)).catch(report);
  show("orders", shop.followMine({}), (page) => page.rows.map(([, order]) => orderRow(order))).catch(report);
};

function button(text: string, of: string | number, command: () => Promise<unknown>): HTMLElement {
  const id = `${text}-${of}`;
  const onclick = (event: MouseEvent) => {
    if (event.detail > 1) return; // the second click of a double click
    element("problem").textContent = "";
    command().catch(report);
  };
  return Object.assign(document.createElement("button"), { id, textContent: text, onclick });
}

/** Strings become text, never markup. */
function row(...cells: (string | HTMLElement[])[]): HTMLElement {
  const tr = document.createElement("tr");
  for (const cell of cells) tr.insertCell().append(...[cell].flat());
  return tr;
}

function element(id: string): HTMLElement {
  return document.getElementById(id) as HTMLElement;
}

function input(id: string): string {
  return (element(id) as HTMLInputElement).value;
}

function price(cents: number): string {
  return (cents / 100).toFixed(2);
}
