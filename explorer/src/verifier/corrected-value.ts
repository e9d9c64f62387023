// Turns a correction's free text into a field's value, as `corrections/values.rs` in `muniment-reader` does.

import { clone, create, ScalarType } from "@bufbuild/protobuf";
import type { DescEnum, DescField } from "@bufbuild/protobuf";
import { isReflectMessage, reflect } from "@bufbuild/protobuf/reflect";
import type { ReflectMessage } from "@bufbuild/protobuf/reflect";

import { LeafSchema, RecordSchema, TimeSchema } from "../gen/muniment/v1/record_pb";
import type { Record as LedgerRecord } from "../gen/muniment/v1/record_pb";
import { identifierFault } from "../names/identifier";
import { spellIdentifier, spellText } from "../names/spelling";
import { parseBase64 } from "./bytes";
import { timeMs, YEAR_10000_MS } from "./follow-up";

/** The fields that hold a `scheme:value`, and are spelled as such. */
const IDENTIFIERS = ["provider", "consumer", "data_set", "issuer", "relying", "licence"];

/** A field that a correction can name, with the fields that lead to it from the record. */
export interface NamedField {
  readonly parents: readonly DescField[];
  readonly field: DescField;
}

function namesInRecord(kind: string, path: string): string[] {
  if (path === "occurred_at" || path === "occurred_at.from_ms") return ["occurred_at", "from_ms"];

  const isInEnvelope = path.startsWith("actor.") || path === "region";
  return [...(isInEnvelope ? [] : [kind]), ...path.split(".")];
}

/** `kind` is such as `access_executed`, and `path` such as `valid.to_ms`. */
export function fieldAt(kind: string, path: string): NamedField | undefined {
  const found: DescField[] = [];
  for (const name of namesInRecord(kind, path)) {
    const last = found.at(-1);
    const within = last ? last.fieldKind === "message" && last.message : RecordSchema;
    const field = within && within.fields.find((each) => each.name === name);
    if (!field) return undefined;
    found.push(field);
  }

  const field = found.pop();
  return field && { parents: found, field };
}

export function isLeafField(field: DescField): boolean {
  return field.message?.typeName === LeafSchema.typeName;
}

function unsigned(text: string, bits: bigint): bigint | undefined {
  return /^\+?\d+$/.test(text) && BigInt(text) < 2n ** bits ? BigInt(text) : undefined;
}

function time(text: string): bigint | undefined {
  const ms = /^\+?\d+$/.test(text) ? Number(text) : timeMs(text.replace(" ", "T"));
  return ms !== undefined && ms < YEAR_10000_MS ? BigInt(ms) : undefined;
}

function digest(text: string): Uint8Array | undefined {
  if (text === "") return new Uint8Array();
  if (/^[0-9a-f]{64}$/i.test(text))
    return Uint8Array.from(text.match(/../g) ?? [], (two) => parseInt(two, 16));
  return /^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/.test(text) ? parseBase64(text, "a digest") : undefined;
}

function choice({ values }: DescEnum, text: string): number | undefined {
  const name = text.toUpperCase();
  return values.find((value) => value.number !== 0 && [value.name, value.localName].includes(name))?.number;
}

function identifier(text: string): string | undefined {
  const spelled = spellIdentifier(text);
  return identifierFault(spelled) ? undefined : spelled;
}

function scalar(field: DescField, raw: string): unknown {
  const text = spellText(raw);
  if (field.enum) return choice(field.enum, text);

  switch (field.scalar) {
    case ScalarType.STRING:
      return IDENTIFIERS.includes(field.name) ? identifier(text) : text;
    case ScalarType.UINT64:
      return field.name.endsWith("_ms") ? time(text) : unsigned(text, 64n);
    case ScalarType.UINT32:
      return unsigned(text, 32n) === undefined ? undefined : Number(text);
    case ScalarType.BOOL:
      return ["true", "false"].includes(text) ? text === "true" : undefined;
    case ScalarType.BYTES:
      return digest(text);
    default:
      return undefined;
  }
}

/** A field's new value: an array for a list, and `null` to cite nothing. `undefined` if the text does not fit. */
export function correctedValue(field: DescField, text: string): unknown {
  if (field.fieldKind === "list") {
    const items = text.split(/[, [\]"]/).filter(Boolean);
    const values = items.sort().map((item) => scalar(field, item));
    return values.includes(undefined) ? undefined : values;
  }
  if (!isLeafField(field)) return scalar(field, text);
  if (text.trim() === "") return null;

  const index = unsigned(spellText(text), 64n);
  return index === undefined ? undefined : reflect(LeafSchema, create(LeafSchema, { index }));
}

/** `undefined` if the record leaves it out. */
export function statedValue(record: LedgerRecord, { parents, field }: NamedField): unknown {
  let message: unknown = reflect(RecordSchema, record);
  for (const parent of parents) message = isReflectMessage(message) ? message.get(parent) : undefined;

  return isReflectMessage(message) && message.isSet(field) ? message.get(field) : undefined;
}

function set(
  message: ReflectMessage,
  { parents: [parent, ...parents], field }: NamedField,
  value: unknown,
): void {
  if (parent?.fieldKind === "message") {
    const inner = message.get(parent);
    set(inner, { parents, field }, value);
    message.set(parent, inner);
    return;
  }

  message.clear(field);
  if (field.fieldKind === "list") for (const item of value as unknown[]) message.get(field).add(item);
  else if (value !== null) message.set(field, value);
}

/** A claimed span keeps its length. */
function startingAt(record: LedgerRecord, fromMs: bigint): LedgerRecord {
  const stated = record.occurredAt ?? create(TimeSchema);
  const untilMs = stated.untilMs === 0n ? 0n : fromMs + stated.untilMs - stated.fromMs;
  return { ...record, occurredAt: create(TimeSchema, { fromMs, untilMs }) };
}

/** Whether an access has lost its purpose or its items. The rules could then no longer compare them with its grant. */
function escapesLimit({ body: before }: LedgerRecord, { body: after }: LedgerRecord): boolean {
  if (before.case !== "accessExecuted" || after.case !== "accessExecuted") return false;

  const losesPurpose = after.value.purpose === "" && before.value.purpose !== "";
  const losesItems = after.value.items.length === 0 && before.value.items.length > 0;
  return losesPurpose || losesItems;
}

/** A record after one correction. It stays as it is if the value does not fit. */
export function withValue(record: LedgerRecord, named: NamedField, text: string): LedgerRecord {
  const value = correctedValue(named.field, text);
  if (value === undefined) return record;
  if (named.parents[0]?.name === "occurred_at") return startingAt(record, value as bigint);

  const corrected = clone(RecordSchema, record);
  set(reflect(RecordSchema, corrected), named, value);
  return escapesLimit(record, corrected) ? record : corrected;
}
