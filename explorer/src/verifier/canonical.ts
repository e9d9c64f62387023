// Decodes Protocol Buffers in canonical form. The library's decoder is too lenient for evidence: it accepts
// padded varints and repeated fields, and may alter strings.

import { create, ScalarType } from "@bufbuild/protobuf";
import type { DescField, DescMessage, MessageShape } from "@bufbuild/protobuf";

import { fromUtf8, U32_MAX, U64_MAX } from "./bytes";
import { malformed, undecidable } from "./failure";

const VARINT = 0;
const FIXED_64 = 1;
const DELIMITED = 2;
const FIXED_32 = 5;

/** A field on the wire. Fixed-width values are skipped, since no schema has them. */
interface WireField {
  readonly number: number;
  readonly value: bigint | Uint8Array | undefined;
}

class WireReader {
  /** Whether no varint so far had superfluous bytes. */
  isMinimal = true;
  private at = 0;

  constructor(private readonly bytes: Uint8Array) {}

  get hasMore(): boolean {
    return this.at < this.bytes.length;
  }

  varint(): bigint {
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.bytes[this.at++] ?? malformed("a message ends inside a number");
      value |= BigInt(byte & 0x7f) << shift;
      if (byte === 0 && shift > 0n) this.isMinimal = false;
      if (byte < 0x80) return value <= U64_MAX ? value : malformed("a number exceeds 64 bits");
    }
    return malformed("a number has over 10 bytes");
  }

  field(): WireField {
    const tag = this.varint();
    if (tag > U32_MAX || tag < 8n) malformed("a field number is out of range");
    const [number, type] = [Number(tag >> 3n), Number(tag & 7n)];
    if (type === VARINT) return { number, value: this.varint() };
    if (type === DELIMITED) return { number, value: this.take(Number(this.varint())) };
    if (type !== FIXED_64 && type !== FIXED_32) malformed(`a field has wire type ${type}`);
    this.take(type === FIXED_64 ? 8 : 4);
    return { number, value: undefined };
  }

  private take(length: number): Uint8Array {
    if (length > this.bytes.length - this.at) malformed("a message ends inside a field");
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }
}

function fieldOf(schema: DescMessage, number: number): DescField | undefined {
  return schema.fields.find((field) => field.number === number);
}

/** Reads to the end, and returns a field at any depth that the schema does not have. */
function findUnknownField(schema: DescMessage, bytes: Uint8Array): string | undefined {
  let unknown: string | undefined;
  for (const reader = new WireReader(bytes); reader.hasMore;) {
    const { number, value } = reader.field();
    const field = fieldOf(schema, number);
    if (!field) unknown = `field ${number} of ${schema.name}`;
    else if (field.message && value instanceof Uint8Array)
      unknown = findUnknownField(field.message, value) ?? unknown;
  }
  return unknown;
}

function notCanonical(field: DescField): never {
  malformed(`${field.parent.name}.${field.name} is not in canonical form`);
}

function isNumeric(field: DescField): boolean {
  return !field.message && field.scalar !== ScalarType.STRING && field.scalar !== ScalarType.BYTES;
}

function decodeNumber(field: DescField, value: bigint): bigint | number | boolean {
  const signed = BigInt.asIntN(64, value);
  if (field.enum && signed === BigInt.asIntN(32, value)) return Number(signed);
  if (field.scalar === ScalarType.UINT64) return value;
  if (field.scalar === ScalarType.UINT32 && value <= U32_MAX) return Number(value);
  if (field.scalar === ScalarType.BOOL && value <= 1n) return value === 1n;
  return notCanonical(field);
}

function decodePacked(field: DescField, value: WireField["value"]): unknown[] {
  if (!(value instanceof Uint8Array)) notCanonical(field);
  const [reader, numbers] = [new WireReader(value), [] as unknown[]];
  while (reader.hasMore) numbers.push(decodeNumber(field, reader.varint()));
  return reader.isMinimal && numbers.length > 0 ? numbers : notCanonical(field);
}

function decodeValue(field: DescField, value: WireField["value"]): unknown {
  if (isNumeric(field)) return typeof value === "bigint" ? decodeNumber(field, value) : notCanonical(field);
  if (!(value instanceof Uint8Array)) notCanonical(field);
  if (field.message) return decodeMessage(field.message, value);
  return field.scalar === ScalarType.BYTES ? value : (fromUtf8(value) ?? notCanonical(field));
}

function decodeMessage(schema: DescMessage, bytes: Uint8Array): unknown {
  const message: Record<string, unknown> = create(schema);
  const reader = new WireReader(bytes);
  let previous = 0;
  while (reader.hasMore) {
    const { number, value } = reader.field();
    const field = fieldOf(schema, number) ?? malformed(`${schema.name} has no field ${number}`);
    const mayRepeat = field.fieldKind === "list" && !isNumeric(field);
    if (!reader.isMinimal || number < previous || (number === previous && !mayRepeat)) notCanonical(field);
    previous = number;

    if (mayRepeat) {
      (message[field.localName] as unknown[]).push(decodeValue(field, value));
    } else if (field.fieldKind === "list") {
      message[field.localName] = decodePacked(field, value);
    } else if (field.oneof) {
      if ((message[field.oneof.localName] as { case?: string }).case) notCanonical(field);
      message[field.oneof.localName] = { case: field.localName, value: decodeValue(field, value) };
    } else {
      const isDefault = value instanceof Uint8Array ? value.length === 0 && !field.message : value === 0n;
      if (isDefault) notCanonical(field);
      message[field.localName] = decodeValue(field, value);
    }
  }
  return message;
}

/** Decodes a canonical message. Bytes of a later schema are undecidable, and any others malformed. */
export function decodeCanonical<Schema extends DescMessage>(
  schema: Schema,
  bytes: Uint8Array,
): MessageShape<Schema> {
  const unknown = findUnknownField(schema, bytes);
  if (unknown) undecidable(`${unknown} is of a later schema: use a newer verifier`);
  return decodeMessage(schema, bytes) as MessageShape<Schema>;
}
