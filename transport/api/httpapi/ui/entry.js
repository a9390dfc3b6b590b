// Shows a key of the machine kv in a dialog. Its commands write and delete the key, unless that has
// changed since it was read.

import { ask, own } from "./api.js";
import { byId, h, onSubmit, update } from "./dom.js";
import { failure, integer, notice } from "./format.js";
import { originOf } from "./origin.js";

const UNITS = { ms: 1, s: 1e3, m: 60e3, h: 3600e3, d: 86400e3 };

const dialog = byId("entry");
const form = dialog.querySelector("form");
const fields = form.elements;

// The row of the dialog: {key, revision, ttl, expires, onChanged}. A new one has no key. ttl is the
// text that stands for expires, a time of performance.now().
let row;

// create offers a key that begins with a prefix. It calls onChanged after a write.
export function create(prefix, onChanged) {
  open("New key", { revision: 0, onChanged }, "");
  fields.key.value = prefix;
  fields.key.focus();
}

// edit reads the key of a row of the table again, and offers it for writing.
export async function edit(listed, onChanged) {
  const { key, changed } = listed;
  try {
    const path = own("/v1/queries/entry");
    const { value: found } = await ask(path, { body: JSON.stringify([key]) });
    if (path !== own("/v1/queries/entry")) return; // another machine was chosen
    if (!found) throw new Error("the key no longer exists");
    const { value, revision, ttl_ms: ms } = found;
    const expiry = ms !== undefined && { ttl: `${Math.ceil(ms / 1e3)}s`, expires: performance.now() + ms };
    // The revision of a key from version 1 of the machine is not the index of its write.
    const shown = { key, revision, changed: changed === revision && changed, onChanged, ...expiry };
    open(`Key at revision ${integer(revision)}`, shown, value);
  } catch (error) {
    update(byId("key-state"), failure(error));
  }
}

function open(title, shown, value) {
  row = shown;
  form.reset();
  update(byId("entry-title"), title);
  update(byId("entry-error"));
  byId("entry-origin").replaceChildren(...("key" in row ? originOf("kv", row) : []));
  fields.key.value = typeof row.key === "string" ? row.key : JSON.stringify(row.key) ?? "";
  fields.key.readOnly = "key" in row;
  const isText = typeof value === "string" && !value.includes("\r"); // a textarea would drop it
  fields.form.value = isText ? "text" : "json";
  fields.content.value = isText ? value : JSON.stringify(value, null, 2);
  fields.ttl.value = row.ttl ?? "";
  byId("entry-delete").hidden = !row.revision;
  byId("entry-delete").textContent = "Delete";
  showFormatted();
  dialog.showModal();
}

// showFormatted shows text that is a JSON object or array with indentation. Numbers stay as they are
// written, where the browser can keep them.
function showFormatted() {
  let text;
  try {
    const exact = (_, v, { source } = {}) => (typeof v === "number" && JSON.rawJSON?.(source)) || v;
    const isStructure = fields.form.value === "text" && /^\s*[[{]/.test(fields.content.value);
    text = isStructure && JSON.stringify(JSON.parse(fields.content.value, exact), null, 2);
  } catch {
    text = false; // other text
  }
  update(byId("entry-formatted"),
    text && [h("small", {}, "The text, formatted as JSON"), h("pre", { tabindex: 0 }, text)]);
}

// valueOf returns the value in JSON. JSON is passed on as it was typed, as in machine.js.
function valueOf(text) {
  if (fields.form.value === "text") return JSON.stringify(text);
  if (JSON.parse(text) === null) throw new Error("null is no value; use Delete");
  return text;
}

// ttlOf returns milliseconds, or null for a key that does not expire.
function ttlOf(text) {
  if (text === "") return null;
  if (text === row.ttl) return Math.max(1, Math.round(row.expires - performance.now()));
  const [, number, unit = "s"] = /^(\d+(?:\.\d+)?) ?(ms|s|m|h|d)?$/.exec(text) ?? [];
  const ms = Math.round(number * UNITS[unit]);
  if (!(ms > 0)) throw new Error("the time to live must be like 30s, 10m, 2h or 7d, or empty");
  return ms;
}

// write sends a command with the arguments that build returns, in JSON.
async function write(command, build) {
  try {
    await ask(own(`/v1/commands/${command}`), { body: `[${build().join(",")}]`, writes: true });
    dialog.close();
    row.onChanged();
  } catch (error) {
    const conflict = row.revision
      ? "The key has changed since it was read. Nothing was written; open it again."
      : "This key exists already. Nothing was written.";
    update(byId("entry-error"), error.code === "conflict" ? notice("bad", conflict) : failure(error));
  }
}

onSubmit(form, () => write("put_with", () => [
  JSON.stringify(row.key ?? fields.key.value), valueOf(fields.content.value),
  JSON.stringify(ttlOf(fields.ttl.value.trim())), row.revision,
]));

byId("entry-delete").onclick = ({ target }) => {
  if (target.textContent === "Delete") target.textContent = "Confirm delete";
  else write("del_if", () => [JSON.stringify(row.key), row.revision]);
};
byId("entry-close").onclick = () => dialog.close();
fields.content.oninput = fields.form.onchange = showFormatted;
