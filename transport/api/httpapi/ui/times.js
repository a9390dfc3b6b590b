// @ts-check
// Shows milliseconds since 1970 as dates in the zone of the browser, and reads dates.

import { h } from "./dom.js";

/** @typedef {[number, number]} Span the first and the last millisecond */

// Without a declared type, integers from 2001 to 2128 may be times.
const PROBABLE = { from: 1e12, to: 5e12 };
// The years 1000 to 9999, in any zone.
const SHOWN = { from: -30610e9, to: 253402e9 };

const DATE = new RegExp(String.raw`^(\d{4})-(\d\d)(?:-(\d\d)(?:[T ](\d\d):(\d\d)` +
  String.raw`(?::(\d\d)(?:\.(\d{3}))?)?)?)? ?(Z|UTC|[+-](?:[01]\d|2[0-3]):[0-5]\d)?$`);

/** @type {(value: unknown, range: { from: number, to: number }) => boolean} */
const isWithin = (value, { from, to }) =>
  typeof value === "number" && Number.isInteger(value) && value >= from && value < to;

/** @param {unknown} value */
export const mayBeTime = (value) => isWithin(value, PROBABLE);

/** @param {unknown} value */
export const canBeTime = (value) => isWithin(value, SHOWN);

/**
 * dateOf returns a text such as 2030-01-31 13:00:00 +01:00, which spanOf reads.
 * @param {number} ms
 */
export function dateOf(ms) {
  const offset = -Math.round(new Date(ms).getTimezoneOffset());
  /** @type {(at: number, from: number, to: number) => string} */
  const digits = (at, from, to) => new Date(at).toISOString().slice(from, to).replace("T", " ");
  const zone = offset === 0 ? "UTC" : (offset < 0 ? "-" : "+") + digits(Math.abs(offset) * 60e3, 11, 16);
  return `${digits(ms + offset * 60e3, 0, 19)} ${zone}`;
}

/**
 * date shows a time, with the number as its tooltip. Any other value stays a number.
 * @param {number} ms
 */
export const date = (ms) => (canBeTime(ms)
  ? h("time", { datetime: new Date(ms).toISOString(), title: ms }, dateOf(ms))
  : h("code", { class: "plain" }, ms));

/**
 * spanOf returns the month, day, minute, second or millisecond that a text names, if it is a date.
 * @param {string} text
 * @returns {Span | undefined}
 */
export function spanOf(text) {
  const match = DATE.exec(text);
  if (!match) return undefined;
  const zone = match[8]?.replace("UTC", "Z") ?? "";
  const given = match.slice(1, 8).filter(Boolean).map(Number);
  /** @param {number[]} parts */
  const clock = ([year = 0, month = 1, day = 1, ...time]) =>
    new Date(Date.UTC(year, month - 1, day, ...time)).toISOString().slice(0, -1);
  const normal = clock(given).split(/\D/).map(Number);
  if (given.some((part, i) => part !== normal[i])) return undefined; // such as February 30
  const first = Date.parse(clock(given) + zone);
  const length = [60e3, 1e3, 1][given.length - 5];
  const after = given.map((part, i) => (i === given.length - 1 ? part + 1 : part));
  return [first, (length ? first + length : Date.parse(clock(after) + zone)) - 1]; // days differ
}
