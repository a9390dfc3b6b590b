// Shows the rows of a collection, folder by folder and page by page. The address of the page names
// the collection, the prefix and the separator.

import { ask, own } from "./api.js";
import { byId, h, onSubmit, update } from "./dom.js";
import * as entry from "./entry.js";
import { count, failure, integer, json, plain } from "./format.js";

const PAGE_ROWS = 50;

const { collection, start, separator, stale } = byId("browse").elements;
let place; // {collection, prefix, separator}
let reading; // aborts the read under way
let reload; // reads the present page again

export function enter(parameters) {
  place = { collection: "", prefix: "", separator: "/", ...Object.fromEntries(parameters) };
  start.value = place.prefix;
  separator.value = place.separator;
  showPage([""]);
}

export function forget() {
  reading?.abort();
  byId("new-key").hidden = true;
  update(collection);
  showRows("");
}

const linkTo = (changes) => `#/keys?${new URLSearchParams({ ...place, ...changes })}`;

function go(changes) {
  if (linkTo(changes) === location.hash) showPage([""]);
  else location.hash = linkTo(changes);
}

// showPage shows the page of the last cursor. The others are those of the pages before it.
async function showPage(cursors) {
  reading?.abort();
  reload = () => showPage(cursors);
  const { signal } = (reading = new AbortController());
  const read = (path, parameters) => {
    const level = stale.checked ? "stale" : "linearizable";
    return ask(`${own(path)}?${new URLSearchParams({ ...parameters, "@read": level })}`, { signal });
  };
  update(byId("key-state"), "Reading…");
  showPath();
  try {
    const [all, { paths }] =
      await Promise.all([read("/v1/state"), ask(own("/openapi.json"), { signal })]);
    if (all.value.length === 0) return showRows("The script has no collections.");
    const name = place.collection || all.value[0].name;
    showCollections(all.value, name);
    const { value, index } = await read(`/v1/state/${encodeURIComponent(name)}`, {
      prefix: place.prefix, separator: place.separator, cursor: cursors.at(-1), limit: PAGE_ROWS,
    });
    const isEditable = name === "kv" && own("/set") in paths && own("/v1/commands/put_with") in paths;
    byId("new-key").hidden = !isEditable;
    const folders = value.folders ?? [];
    const counts = [
      folders.length > 0 && count(folders.length, "folder", "folders"),
      count(value.rows.length, "row", "rows"),
    ].filter(Boolean).join(" and ");
    showRows(`Page ${cursors.length}: ${counts} at index ${integer(index)}`, [
      ...folders.map(folderRow),
      ...value.rows.map(([key, v], i) => keyRow(key, v, value.owners?.[i], isEditable)),
    ], {
      previous: cursors.length > 1 && (() => showPage(cursors.slice(0, -1))),
      next: value.next && (() => showPage([...cursors, value.next])),
    });
  } catch (error) {
    if (!signal.aborted) showRows(failure(error));
  }
}

function showCollections(list, chosen) {
  update(collection, list.map(({ name, rows }) =>
    h("option", { value: name }, `${name} (${integer(rows)})`)));
  collection.value = chosen;
}

// showPath links to each folder of the prefix.
function showPath() {
  const parts = place.separator ? place.prefix.split(place.separator) : [place.prefix];
  let prefix = "";
  update(byId("key-path"), h("a", { href: linkTo({ prefix }) }, "All keys"), parts.map((part, i) => {
    const name = i < parts.length - 1 ? part + place.separator : part;
    prefix += name;
    return name !== "" && [" › ", h("a", { href: linkTo({ prefix }) }, name)];
  }));
}

// inFolder returns a key without the folder that is shown.
function inFolder(key) {
  const end = place.separator ? place.prefix.lastIndexOf(place.separator) : -1;
  const rest = typeof key === "string" && end >= 0 && key.slice(end + place.separator.length);
  return rest || key;
}

// A folder that is not UTF-8 has no link; its keys are listed without a separator.
function folderRow(folder) {
  const name = typeof folder === "string"
    ? h("a", { class: "folder", href: linkTo({ prefix: folder }) }, plain(inFolder(folder)))
    : json(folder);
  return h("tr", {}, h("td", {}, name), h("td", { class: "muted" }, "folder"));
}

function keyRow(key, value, owner, isEditable) {
  const onclick = () => (isEditable ? entry.edit(key, () => reload()) : entry.show(key, value));
  const name = owner === undefined ? plain(inFolder(key)) : [plain(owner), " › ", plain(key)];
  return h("tr", {},
    h("td", {}, h("button", { class: "link", onclick }, name)), h("td", {}, plain(value)));
}

// showRows fills the table. turn has the handlers of the buttons that are enabled.
function showRows(state, rows = [], turn = {}) {
  update(byId("key-state"), state);
  byId("key-rows").replaceChildren(...rows);
  for (const id of ["previous", "next"]) {
    byId(id).onclick = turn[id] || null;
    byId(id).disabled = !turn[id];
  }
}

onSubmit(byId("browse"), () => go({ prefix: start.value }));
collection.onchange = () => go({ collection: collection.value, prefix: "" });
separator.onchange = () => go({ separator: separator.value });
stale.onchange = () => reload();
byId("new-key").onclick = () => entry.create(place.prefix, () => reload());
