// Converts JavaScript's values to the JSON of the API, with its tags, and back.

const MAX_DEPTH = 32;

/** Returns the JSON of a call's arguments, or throws a TypeError. */
export function encodeArgs(args: unknown): string {
  const text = encode(args ?? [], -1); // each argument may be as deep as a value
  if (!/^(\[|\{(?!"@[^@]))/.test(text)) {
    throw new TypeError("args must be an array, or an object with the names of parameters");
  }
  return text;
}

/** Matches a tag, or a key that is escaped because it begins with an at sign. */
const TAG = /"@(@|(bytes|map|number)":)/;

/** Returns the value of JSON that a node has written. */
export function decode(text: string): unknown {
  const plain: unknown = JSON.parse(text);
  return text.includes('"@') && TAG.test(text) ? untagged(plain) : plain;
}

/** Returns a string as JSON, or throws a TypeError. */
export function quote(text: string): string {
  const json = JSON.stringify(text);
  if (json.length > text.length + 2 && /\p{Surrogate}/u.test(text)) {
    throw new TypeError("a string has an unpaired surrogate, so it has no UTF-8");
  }
  return json;
}

function encode(v: unknown, depth: number): string {
  switch (typeof v) {
    case "string":
      return quote(v);
    case "number":
    case "bigint":
      return encodeNumber(v);
    case "boolean":
      return String(v);
    case "undefined":
      return "null";
    case "object":
      return v === null ? "null" : encodeObject(v, depth);
    default:
      throw new TypeError(`a script has no value like a ${typeof v}`);
  }
}

function encodeNumber(n: number | bigint): string {
  if (typeof n === "number" && !Number.isFinite(n)) {
    return `{"@number":"${n > 0 ? "inf" : n < 0 ? "-inf" : "nan"}"}`;
  }
  const text = String(n);
  if (Math.abs(Number(n)) > Number.MAX_SAFE_INTEGER && !text.includes("e")) {
    throw new TypeError(`integers are exact only below 2^53; send ${text} as a string`);
  }
  return text;
}

// kindOf also recognizes the objects of another realm, such as a frame or a test runner.
const kindOf = (v: unknown): string => Object.prototype.toString.call(v).slice(8, -1);

function encodeObject(v: object, depth: number): string {
  const kind = kindOf(v);
  if (kind === "Uint8Array") return encodeBytes(v as Uint8Array);
  if (kind === "ArrayBuffer") return encodeBytes(new Uint8Array(v as ArrayBuffer));
  if (kind === "Date" && Number.isNaN(Number(v))) throw new TypeError("a Date is invalid");
  const { toJSON } = v as { toJSON?: unknown };
  if (typeof toJSON !== "function") return encodeTable(v, kind, depth);
  const plain: unknown = toJSON.call(v, "");
  const isTable = typeof plain === "object" && plain !== null;
  return isTable ? encodeTable(plain, kindOf(plain), depth) : encode(plain, depth);
}

function encodeTable(v: object, kind: string, depth: number): string {
  if (depth >= MAX_DEPTH) {
    throw new TypeError(`a value contains itself, or is nested more than ${MAX_DEPTH} deep`);
  }
  let text = "";
  if (kind === "Array") {
    for (const item of v as unknown[]) text += `,${encode(item, depth + 1)}`;
    return `[${text.slice(1)}]`;
  }
  if (kind === "Map") return encodeMap(v as Map<unknown, unknown>, depth);
  if (kind !== "Object") {
    throw new TypeError(`a script has no value like ${kind}; convert it first`);
  }
  for (const [key, item] of Object.entries(v)) {
    if (item === undefined) continue;
    text += `,${quote(key[0] === "@" ? `@${key}` : key)}:${encode(item, depth + 1)}`;
  }
  return `{${text.slice(1)}}`;
}

function encodeMap(map: Map<unknown, unknown>, depth: number): string {
  if ([...map.keys()].every((key) => typeof key === "string")) {
    return encodeTable(Object.fromEntries(map as Map<string, unknown>), "Object", depth);
  }
  const pairs = Array.from(map, ([key, item]) => {
    const isInteger = typeof key === "bigint" || Number.isSafeInteger(key);
    if (!isInteger && typeof key !== "string" && kindOf(key) !== "Uint8Array") {
      throw new TypeError("the key of a Map must be a string, an integer or a Uint8Array");
    }
    return `[${encode(key, 0)},${encode(item, depth + 1)}]`;
  });
  return `{"@map":[${pairs.join(",")}]}`;
}

function encodeBytes(bytes: Uint8Array): string {
  const step = 8192; // a call takes only so many arguments
  let binary = "";
  for (let i = 0; i < bytes.length; i += step) {
    binary += String.fromCharCode(...bytes.subarray(i, i + step));
  }
  return `{"@bytes":"${btoa(binary)}"}`;
}

function decodeBytes(base64: string): Uint8Array {
  const binary = atob(base64);
  const bytes = new Uint8Array(binary.length);
  for (let i = 0; i < bytes.length; i++) bytes[i] = binary.charCodeAt(i);
  return bytes;
}

function untagged(v: unknown): unknown {
  if (typeof v !== "object" || v === null) return v;
  if (Array.isArray(v)) return v.map(untagged);
  const members: [string, unknown][] = Object.entries(v);
  const [tag, content] = (members.length === 1 && members[0]) || [];
  switch (tag) {
    case "@bytes":
      return decodeBytes(content as string);
    case "@number":
      return Number(String(content).replace("inf", "Infinity"));
    case "@map":
      return new Map(untagged(content) as [unknown, unknown][]);
    default: // fromEntries keeps a key "__proto__" as data
      return Object.fromEntries(
        members.map(([key, item]) => [key.replace(/^@@/, "@"), untagged(item)]),
      );
  }
}
