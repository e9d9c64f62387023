// The kinds of records. Below 200, a kind is the field number of the record's body.

import { RecordSchema } from "../gen/muniment/v1/record_pb";
import type { Record as LedgerRecord } from "../gen/muniment/v1/record_pb";

export const FIRST_LEDGER_KIND = 200;
export const DERIVED = 200;
export const PRUNE = 201;

const BODIES = RecordSchema.fields.filter((field) => field.oneof);
const KIND_OF_BODY = new Map<string | undefined, number>(
  BODIES.map((field) => [field.localName, field.number]),
);

/** The name of each kind by its number, such as `access_executed` for 48. */
export const KIND_NAMES: ReadonlyMap<number, string> = new Map([
  ...BODIES.map((field) => [field.number, field.name] as const),
  [DERIVED, "derived"],
  [PRUNE, "prune"],
]);

export function kindOf(record: LedgerRecord): number | undefined {
  return KIND_OF_BODY.get(record.body.case);
}

/** The numbers of the kinds with these bodies. */
export function kinds(...bodies: NonNullable<LedgerRecord["body"]["case"]>[]): ReadonlySet<number> {
  return new Set(bodies.flatMap((body) => KIND_OF_BODY.get(body) ?? []));
}

/** The kinds whose bodies members may delete under a floor. */
export const REPORTS = kinds(
  "accessExecuted",
  "subjectsListed",
  "dataDelivered",
  "deliveryAcknowledged",
  "licenceUsed",
  "usageReported",
  "ledgerRead",
);

/** The kinds that move data. */
export const TRANSFERS = kinds("accessExecuted", "dataDelivered");

/** The kinds that report one side of an exchange. */
export const EXCHANGE_SIDES = kinds("accessExecuted", "dataDelivered", "deliveryAcknowledged");
