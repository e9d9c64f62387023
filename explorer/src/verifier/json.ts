// Reads the JSON of a trust file. `JSON.parse` would round large numbers and hide repeated fields.

import { parseDecimal } from "./bytes";
import { malformed } from "./failure";

export type Json = string | bigint | null | Json[] | Map<string, Json>;

/** No valid trust file nests deeper, or has a longer string than `TOKEN` allows. */
const DEPTH_MAX = 8;
const TOKEN = /\s*("(?:[^"\\]|\\.){0,4096}"|[\w.+-]+|[[\]{}:,])/y;

/** Parses a text that `JSON.parse` accepts. Numbers must be decimals, and there are no booleans. */
export function parseExactJson(text: string): Json {
  const tokens = new RegExp(TOKEN);
  const next = (): string => tokens.exec(text)?.[1] ?? malformed("the trust file has an overlong string");

  /** The first token of each element, up to the closing bracket. */
  function* elements(close: string): Generator<string> {
    for (let token = next(); token !== close; token = next()) yield token === "," ? next() : token;
  }

  function value(token: string, depth: number): Json {
    if (depth > DEPTH_MAX) malformed("the trust file is nested too deeply");
    if (token === "null") return null;
    if (token.startsWith('"')) return JSON.parse(token) as string;
    if (token === "[") return Array.from(elements("]"), (first) => value(first, depth + 1));
    if (token !== "{") return parseDecimal(token, `the value ${token.slice(0, 40)}`);
    const fields = new Map<string, Json>();
    for (const quoted of elements("}")) {
      const name = JSON.parse(quoted) as string;
      if (fields.has(name)) malformed(`the field ${quoted} is repeated`);
      next(); // The colon.
      fields.set(name, value(next(), depth + 1));
    }
    return fields;
  }

  return value(next(), 0);
}

/** An object that has no other fields than those named. */
export class JsonObject<Name extends string> {
  private readonly fields: ReadonlyMap<string, Json>;

  constructor(value: Json, what: string, names: readonly Name[]) {
    if (!(value instanceof Map)) malformed(`${what} is not an object`);
    for (const name of value.keys()) {
      if (!names.includes(name as Name)) malformed(`${what} has the unknown field "${name}"`);
    }
    this.fields = value;
  }

  /** `null` if the field is omitted. */
  optional(name: Name): Json {
    return this.fields.get(name) ?? null;
  }

  string(name: Name): string {
    const value = this.optional(name);
    return typeof value === "string" ? value : malformed(`"${name}" is missing or not a string`);
  }

  number(name: Name): bigint {
    const value = this.optional(name);
    return typeof value === "bigint" ? value : malformed(`"${name}" is missing or not a number`);
  }

  array(name: Name): Json[] {
    const value = this.optional(name);
    return Array.isArray(value) ? value : malformed(`"${name}" is missing or not an array`);
  }
}
