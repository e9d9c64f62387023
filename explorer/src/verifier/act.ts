// What a record says was done, as `act.rs` in `muniment-reader` has it. `tests/vectors/meaning.json` holds both to
// one result.

import { LicenceUse, Outcome } from "../gen/muniment/v1/record_pb";
import { flagCodes } from "./flags";
import type { Leaf } from "./leaf";

export type Act =
  "accessed" | "refused" | "failed" | "delivered" | "relied" | "checked" | "suspended" | "resumed";

export type Consent = "given" | "missing";

/** For a leaf as it is in effect. `undefined` for other kinds. */
export function actOf({ stub, record }: Leaf): Act | undefined {
  const body = record?.body;

  switch (body?.case) {
    case "accessExecuted":
      if (body.value.outcome === Outcome.REFUSED) return "refused";
      return body.value.outcome === Outcome.FAILED ? "failed" : "accessed";
    case "dataDelivered":
      return "delivered";
    case "licenceUsed":
      return body.value.mode === LicenceUse.CHECKED ? "checked" : "relied";
    case "licenceSuspended": {
      const { fromMs = 0n, toMs = 0n } = body.value.period ?? {};
      const isOver = toMs !== 0n && toMs <= stub.acceptedAtMs;
      const isCancelled = toMs - fromMs === 1n;
      return isOver || isCancelled ? "resumed" : "suspended";
    }
    default:
      return undefined;
  }
}

/** `undefined` if a use states no consent, and none is known to have been required. */
export function consentOf({ stub, record }: Leaf, inEffect: Leaf): Consent | undefined {
  const stated = record?.body;
  const current = inEffect.record?.body;
  if (stated?.case !== "licenceUsed" || current?.case !== "licenceUsed") return undefined;
  if (current.value.consentDigest.length > 0) return "given";

  // The flag says nothing about a licence to which the report was corrected.
  const isSameLicence =
    stated.value.licence === current.value.licence && stated.value.issuer === current.value.issuer;
  return isSameLicence && flagCodes(stub.verdict).includes("L02") ? "missing" : undefined;
}
