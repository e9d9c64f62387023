// The index terms of a record, and their digest.

import { isMessage } from "@bufbuild/protobuf";

import { LeafSchema, Visibility } from "../gen/muniment/v1/record_pb";
import type { Record as LedgerRecord } from "../gen/muniment/v1/record_pb";
import { compare, equal, u32, u64, utf8 } from "./bytes";
import { flagBits } from "./flags";
import { TRANSFERS } from "./kinds";
import type { Stub } from "./stub";
import { digest } from "./suite";
import type { SuiteName } from "./suite";

export const TermField = {
  authorisation: 1,
  provider: 2,
  consumer: 3,
  dataSet: 4,
  subjectTag: 5,
  licence: 6,
  holderTag: 7,
  exchange: 8,
  stream: 9,
  certificate: 10,
  flag: 11,
  confidential: 12,
  kind: 13,
} as const;

export interface Term {
  readonly field: number;
  readonly value: Uint8Array;
}

/** The term field of each field of a body that is one. */
const BODY_FIELDS = new Map<string, number>(
  Object.entries({
    authorisation: TermField.authorisation,
    provider: TermField.provider,
    grantor: TermField.provider,
    issuer: TermField.provider,
    consumer: TermField.consumer,
    applicant: TermField.consumer,
    grantee: TermField.consumer,
    recipient: TermField.consumer,
    relying: TermField.consumer,
    dataSet: TermField.dataSet,
    dataSets: TermField.dataSet,
    subjectTags: TermField.subjectTag,
    licence: TermField.licence,
    holderTag: TermField.holderTag,
    exchange: TermField.exchange,
    fingerprint: TermField.certificate,
  }),
);

/** The fields whose own fields count as the body's. */
const NESTED = new Set(["entry", "terms"]);

/** The terms that a confidential record does not have. */
const PERSONAL = new Set<number>([TermField.subjectTag, TermField.licence, TermField.holderTag]);

/** The terms of a field's value or list of values. Empty and absent values are none. */
export function termsOfValue(field: number, value: unknown): Term[] {
  if (Array.isArray(value)) return value.flatMap((element) => termsOfValue(field, element));
  if (isMessage(value, LeafSchema)) return termsOfValue(field, value.index);
  if (typeof value === "bigint") return [{ field, value: u64(value) }];
  const bytes = typeof value === "string" ? utf8(value) : value;
  return bytes instanceof Uint8Array && bytes.length > 0 ? [{ field, value: bytes }] : [];
}

function termsOfBody(body: object): Term[] {
  return Object.entries(body).flatMap(([name, value]: [string, unknown]) => {
    if (NESTED.has(name) && isMessage(value)) return termsOfBody(value);
    const field = BODY_FIELDS.get(name);
    return field === undefined ? [] : termsOfValue(field, value);
  });
}

export function isConfidential({ visibility }: LedgerRecord): boolean {
  return visibility === Visibility.DEFERRED || visibility === Visibility.HIDDEN;
}

/** The terms that a record states: all but its kind and its flags. */
export function termsOfRecord(record: LedgerRecord): Term[] {
  const terms = [
    ...termsOfBody(record.body.value ?? {}),
    ...termsOfValue(TermField.stream, record.stream?.id),
    ...termsOfValue(TermField.certificate, record.actor?.certificate),
  ];
  if (!isConfidential(record)) return terms;
  const confidential = { field: TermField.confidential, value: u32(record.supervisor) };
  return [...terms.filter((term) => !PERSONAL.has(term.field)), confidential];
}

/** All terms of a leaf. Those that the ledger wrote have no record. */
export function termsOfLeaf(
  { kind, verdict }: Pick<Stub, "kind" | "verdict">,
  record: LedgerRecord | undefined,
): Term[] {
  return [
    ...(record ? termsOfRecord(record) : []),
    ...flagBits(verdict).map((bit) => ({ field: TermField.flag, value: Uint8Array.of(bit) })),
    ...(TRANSFERS.has(kind) ? [] : [{ field: TermField.kind, value: Uint8Array.of(kind) }]),
  ];
}

export function termKey(suite: SuiteName, { field, value }: Term): Uint8Array {
  return digest(suite, "term", Uint8Array.of(field), value);
}

export function termsDigest(suite: SuiteName, blind: Uint8Array, terms: readonly Term[]): Uint8Array {
  const keys = terms.map((term) => termKey(suite, term)).sort(compare);
  const distinct = keys.filter((key, i) => i === 0 || !equal(key, keys[i - 1] ?? key));
  // Not spread into arguments: a record may have more terms than a call may have arguments.
  const joined = new Uint8Array(32 * distinct.length);
  for (const [i, key] of distinct.entries()) joined.set(key, 32 * i);
  const salt = digest(suite, "salt", blind).subarray(0, 16);
  return digest(suite, "terms", salt, joined);
}
