// What a package's decisions say about the licence that a use names, as `package/licences.rs` in `muniment-evidence`
// has it. `tests/vectors/meaning.json` holds both to one result.
//
// A flag never changes, so a use that a late renewal covers still has L01. This finds that renewal by its dates. It is
// stricter than the ledger's rules, because a printout must not excuse a use that the findings do not.

import type { Period } from "../gen/muniment/v1/record_pb";
import { flagCodes, occurredUntilMs } from "../verifier";
import type { Leaf } from "../verifier";
import { U64_MAX } from "../verifier/bytes";

/** Half-open, in milliseconds. */
interface Span {
  readonly start: bigint;
  readonly end: bigint;
}

interface Decision {
  readonly index: bigint;
  readonly licence: string;
  readonly issuer: string;
  readonly effect: "issue" | "change" | "suspension" | "revocation";
  /** The validity, or else the time for which it is stated to be suspended or revoked. */
  readonly period: Span;
  readonly acceptedMs: bigint;
  readonly claimedMs: bigint;
}

export interface LicenceOfUse {
  /** Its issues, changes, suspensions and revocations, ascending. */
  readonly decisions: readonly bigint[];
  /** For a use with L01, the first later decision by which the licence was valid at the use's time. */
  readonly coveredBy: bigint | undefined;
}

function min(one: bigint, other: bigint): bigint {
  return one < other ? one : other;
}

function max(one: bigint, other: bigint): bigint {
  return one > other ? one : other;
}

function overlap(one: Span, other: Span): boolean {
  return max(one.start, other.start) < min(one.end, other.end);
}

function spanOf(period: Period | undefined): Span {
  const { fromMs = 0n, toMs = 0n } = period ?? {};
  return { start: fromMs, end: toMs === 0n ? U64_MAX : toMs };
}

function decisionOf({ index, stub, record }: Leaf): Decision | undefined {
  // A record with X01 was appended without effects.
  if (!record || flagCodes(stub.verdict).includes("X01")) return undefined;

  const { body, occurredAt } = record;
  const decision = (
    { licence, issuer }: Pick<Decision, "licence" | "issuer">,
    effect: Decision["effect"],
    period: Span,
  ): Decision => {
    const times = { acceptedMs: stub.acceptedAtMs, claimedMs: occurredAt?.fromMs ?? 0n };
    return { index, licence, issuer, effect, period, ...times };
  };

  switch (body.case) {
    case "licenceIssued":
      return decision(body.value, "issue", spanOf(body.value.valid));
    case "licenceChanged":
      return decision(body.value, "change", spanOf(body.value.valid));
    case "licenceSuspended":
      return decision(body.value, "suspension", spanOf(body.value.period));
    case "licenceRevoked":
      return decision(body.value, "revocation", { start: body.value.effectiveMs, end: U64_MAX });
    default:
      return undefined;
  }
}

function givesValidity({ effect }: Decision): boolean {
  return effect === "issue" || effect === "change";
}

/** A suspension is ended by recording it again with the same start. That does not reach back. */
function endMs(bar: Decision, known: readonly Decision[]): bigint {
  const restates = (other: Decision): boolean => {
    const areSuspensions = bar.effect === "suspension" && other.effect === "suspension";
    return areSuspensions && other.index > bar.index && other.period.start === bar.period.start;
  };
  const restated = known.find(restates);

  return restated ? min(bar.period.end, max(restated.period.end, restated.acceptedMs)) : bar.period.end;
}

/** Whether a decision's validity includes the time of a use, and none of the `known` decisions bars it. */
function covers(validity: Decision, known: readonly Decision[], used: Span): boolean {
  const barsUse = (bar: Decision): boolean => {
    const isInBatch = bar.acceptedMs === validity.acceptedMs;
    const earliestMs = isInBatch ? min(bar.claimedMs, bar.acceptedMs) : bar.acceptedMs;
    const barred = { start: max(bar.period.start, earliestMs), end: endMs(bar, known) };

    const isOfFormerTerm =
      validity.effect === "issue" && bar.index < validity.index && barred.start <= validity.period.start;
    return !givesValidity(bar) && overlap(barred, used) && !isOfFormerTerm;
  };
  return givesValidity(validity) && overlap(validity.period, used) && !known.some(barsUse);
}

function lateCover(decisions: readonly Decision[], report: bigint, used: Span): bigint | undefined {
  const earlier = decisions.filter(({ index }) => index < report);

  // Unless the earlier decisions explain the flag, it rests on one that the package lacks.
  const hasIssue = earlier.some(({ effect }) => effect === "issue");
  const lastValidity = earlier.findLast(givesValidity);
  const wasValid = lastValidity !== undefined && covers(lastValidity, earlier, used);
  if (!hasIssue || wasValid) return undefined;

  // A renewal counts only with what was recorded in its batch. No later record takes its cover away.
  const isCover = (renewal: Decision): boolean => {
    const known = decisions.filter(({ acceptedMs }) => acceptedMs <= renewal.acceptedMs);
    return covers(renewal, known, used);
  };
  return decisions.slice(earlier.length).find(isCover)?.index;
}

export class LicenceDecisions {
  /** By licence number, ascending. */
  private readonly byNumber = new Map<string, Decision[]>();

  constructor(private readonly isSameIssuer: (one: string, other: string) => boolean) {}

  /** Takes any record, in the order of the leaves. */
  add(leaf: Leaf): void {
    const decision = decisionOf(leaf);
    if (!decision) return;

    const known = this.byNumber.get(decision.licence) ?? [];
    known.push(decision);
    this.byNumber.set(decision.licence, known);
  }

  /** `undefined` unless the record, which has its corrections applied, is the use of a licence. */
  ofUse({ index, stub, record }: Leaf): LicenceOfUse | undefined {
    if (record?.body.case !== "licenceUsed") return undefined;
    const used = record.body.value;
    const sameNumber = this.byNumber.get(used.licence) ?? [];
    const decisions = sameNumber.filter(({ issuer }) => this.isSameIssuer(issuer, used.issuer));

    const time = { start: record.occurredAt?.fromMs ?? 0n, end: occurredUntilMs(record) };
    const coveredBy = flagCodes(stub.verdict).includes("L01") ? lateCover(decisions, index, time) : undefined;

    return { decisions: decisions.map((decision) => decision.index), coveredBy };
  }
}
