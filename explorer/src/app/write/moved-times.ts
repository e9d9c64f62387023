// A second review gives a waiting record its own time, and moves each start that has passed. Nothing else may differ.

import { clone, equals } from "@bufbuild/protobuf";

import { RecordSchema } from "../../gen/muniment/v1/record_pb";
import type { Record as LedgerRecord } from "../../gen/muniment/v1/record_pb";

interface Parts {
  readonly reviewedMs: bigint;
  readonly startsMs: readonly bigint[];
  readonly rest: LedgerRecord;
}

function split(record: LedgerRecord): Parts {
  const rest = clone(RecordSchema, record);
  const { body } = rest;
  const startsMs = [];

  const amendment = body.case === "authorisationAmended" ? body.value : undefined;
  if (amendment) {
    startsMs.push(amendment.effectiveMs);
    amendment.effectiveMs = 0n;
  }

  const valid = (body.case === "authorisationGranted" ? body.value : amendment?.terms)?.valid;
  if (valid) {
    startsMs.push(valid.fromMs);
    valid.fromMs = 0n;
  }

  // A person's pseudonym changes with the year.
  if (rest.actor) rest.actor.tag = new Uint8Array();
  delete rest.occurredAt;
  return { reviewedMs: record.occurredAt?.fromMs ?? 0n, startsMs, rest };
}

/** Whether two records are the same write at two of its reviews. */
export function differsOnlyByReview(reviewed: LedgerRecord, recorded: LedgerRecord): boolean {
  const shown = split(reviewed);
  const found = split(recorded);
  const [earlierMs, laterMs] =
    shown.reviewedMs < found.reviewedMs
      ? [shown.reviewedMs, found.reviewedMs]
      : [found.reviewedMs, shown.reviewedMs];

  const isExplained = (foundMs: bigint, position: number): boolean => {
    const shownMs = shown.startsMs[position] ?? 0n;
    return foundMs === shownMs || (shownMs <= laterMs && earlierMs <= foundMs && foundMs <= laterMs);
  };
  return equals(RecordSchema, shown.rest, found.rest) && found.startsMs.every(isExplained);
}
