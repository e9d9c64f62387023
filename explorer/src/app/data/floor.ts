// Questions under a floor. Members may have deleted the reports before it, so none asks for them.

import { create } from "@bufbuild/protobuf";

import type { Question } from "../../gen/muniment/v1/answer_pb";
import { PeriodSchema } from "../../gen/muniment/v1/record_pb";
import { KIND_NAMES, REPORTS } from "../../verifier/kinds";

/**
 * Questions that together have all matches but the expired reports. One for nothing else stays as it is, so
 * that a member which has deleted them says so.
 */
export function withoutExpired(question: Question, floorMs: bigint): Question[] {
  const { fromMs = 0n, toMs = 0n } = question.accepted ?? {};
  const asked = question.kinds.length > 0 ? question.kinds : [...KIND_NAMES.keys()];
  const lasting = asked.filter((kind) => !REPORTS.has(kind));
  if (fromMs >= floorMs || lasting.length === asked.length) return [question];

  const endsEarly = toMs !== 0n && toMs <= floorMs;
  const before = create(PeriodSchema, { fromMs, toMs: endsEarly ? toMs : floorMs });
  const after = create(PeriodSchema, { fromMs: floorMs, toMs });

  const parts = [
    ...(lasting.length > 0 ? [{ ...question, kinds: lasting, accepted: before }] : []),
    ...(endsEarly ? [] : [{ ...question, accepted: after }]),
  ];
  return parts.length > 0 ? parts : [question];
}
