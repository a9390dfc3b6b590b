// The checksum by which the key of an Unknown names its command. Both packages compute the same.

import { decode } from "./values.js";

/** Ignores the order of members, how a number is written, and arguments that are left out. */
export function digestOf(name: string, args: string): string {
  const all = decode(args) as object;
  const given = Object.entries(all).filter(([, value]) => value !== null);
  const places = given.map(([key, value]) => [Array.isArray(all) ? Number(key) : key, value]);
  return sumOf([name, new Map(places as [unknown, unknown][])]);
}

function sumOf(v: unknown): string {
  if (typeof v === "string") return crc32("s", new TextEncoder().encode(v));
  if (v instanceof Uint8Array) return crc32("s", v);
  if (typeof v === "number" && !Number.isNaN(v)) {
    const bits = new DataView(new ArrayBuffer(8));
    bits.setFloat64(0, v);
    return crc32("n", new Uint8Array(bits.buffer));
  }
  if (typeof v !== "object" || v === null) return crc32(String(v).toLowerCase());
  if (Array.isArray(v)) return crc32(`[${v.map(sumOf).join("")}`);
  const members: [unknown, unknown][] = v instanceof Map ? [...v] : Object.entries(v);
  return crc32(`{${members.map(([key, item]) => sumOf(key) + sumOf(item)).sort().join("")}`);
}

/** Returns the CRC-32 of text and then bytes, as eight digits. */
function crc32(text: string, bytes = new Uint8Array()): string {
  let sum = ~0;
  for (const part of [new TextEncoder().encode(text), bytes]) {
    for (const byte of part) {
      sum ^= byte;
      for (let bit = 0; bit < 8; bit++) sum = (sum >>> 1) ^ (0xedb88320 & -(sum & 1));
    }
  }
  return (~sum >>> 0).toString(16).padStart(8, "0");
}
