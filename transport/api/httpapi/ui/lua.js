// @ts-check
// Highlights Lua source.

import { h } from "./dom.js";

const KEYWORDS = "and break do else elseif end false for function if in local nil not or " +
  "repeat return then true until while";

// A comment or string without an end extends as far as it can, so no text is scanned twice.
const longBrackets = (/** @type {string} */ group) =>
  String.raw`\[(?<${group}>=*)\[[^]*?(?:\]\k<${group}>\]|$)`;
const quoted = (/** @type {string} */ mark) => String.raw`${mark}(?:[^${mark}\\\n]|\\\r?[^])*${mark}?`;

// Each class is a group of TOKEN.
const CLASSES = ["comment", "string", "number", "keyword"];
const TOKEN = new RegExp([
  String.raw`(?<comment>--${longBrackets("outer")}|--[^\n]*)`,
  `(?<string>${longBrackets("level")}|${quoted('"')}|${quoted("'")})`,
  String.raw`(?<number>0[xX][\da-fA-F]+|\.?\d[\d.]*(?:[eE][+-]?\d+)?)`,
  String.raw`(?<keyword>${KEYWORDS.replaceAll(" ", "|")})\b`,
  String.raw`\w+|\.+| +|[^]`,
].join("|"), "g");

/**
 * highlight returns the text and the elements of each line.
 * @param {string} source
 */
export function highlight(source) {
  /** @type {(Element | string)[][]} */
  const lines = [[]];
  for (const { 0: token = "", groups } of source.matchAll(TOKEN)) {
    const kind = CLASSES.find((name) => groups?.[name]);
    for (const [i, text] of token.split("\n").entries()) {
      if (i > 0) lines.push([]);
      if (text) lines.at(-1)?.push(kind ? h("span", { class: `lua-${kind}` }, text) : text);
    }
  }
  return lines;
}
