// @ts-check
// Shows which entry has last written a row, and the command that explains that entry.

import { session } from "./api.js";
import { h } from "./dom.js";
import { integer } from "./format.js";

/**
 * originOf returns the children of the part of a dialog. Without an index in changed, the command
 * finds the entry first.
 * @param {string} collection
 * @param {import("./table.js").Row} row
 * @param {boolean} [hasInner] other rows are within the row
 */
export function originOf(collection, { key, owner, changed }, hasInner) {
  const words = ["tidelock log explain",
    changed || flag("collection", shellWord(collection)),
    !changed && owner !== undefined && flag("owner", keyWord(owner)),
    !changed && key !== undefined && flag("key", keyWord(key)),
    session.machine && flag("on-machine", shellWord(session.machine))];
  const command = h("code", {}, words.filter(Boolean).join(" "));
  const copy = h("button", { type: "button", onclick: () => copyText(command, copy) }, "Copy");
  return [
    h("p", { class: "muted" }, changed
      ? [`The last call that changed this row${hasInner ? ", or one within it," : ""} is in `,
        h("b", {}, `entry ${integer(changed)}`), ". To see what it did:"]
      : "To find the entry that last wrote this row, and see what it did:"),
    h("div", { class: "command" }, command, copy),
  ];
}

/** @type {(name: string, word: string) => string} */
const flag = (name, word) => `--${name}${/^'?-/.test(word) ? "=" : " "}${word}`;

/** @param {string} text */
const shellWord = (text) => (/^[\w./:-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

/**
 * keyWord returns a key as the client reads it. Its JSON has only printable ASCII, and neither of
 * the sequences that some shell interprets within single quotes.
 * @param {unknown} key
 */
function keyWord(key) {
  if (typeof key === "string" && /^(?!(true|false|null)$)[a-z][\w./:-]*$/i.test(key)) return key;
  return shellWord(JSON.stringify(key).replace(/\\\\|'|[^ -~]/g,
    (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}`));
}

/**
 * copyText uses the selection, because a page without TLS has no navigator.clipboard.
 * @param {Element} element
 * @param {Element} button
 */
function copyText(element, button) {
  getSelection()?.selectAllChildren(element);
  button.textContent = document.execCommand("copy") ? "Copied" : "Press Ctrl+C";
}
