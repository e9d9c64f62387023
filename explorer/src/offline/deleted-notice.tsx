// Says that an answer may lack deleted reports, as `floor::may_lack_deleted` in `muniment-reader` decides it.

import type { JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import { Fill, Time } from "../ui/inline";
import { useText } from "../ui/preferences";
import { Notice } from "../ui/status";
import type { AnswerVerifier } from "../verifier";
import { REPORTS } from "../verifier/kinds";

/** No floor is younger than this. */
const FLOOR_AGE_MIN_MS = 1_096n * 86_400_000n;

/** The time from which an answer covers reports, if earlier ones could match and are old enough to be deleted. */
export function mayLackDeleted({ question, checkpoint }: AnswerVerifier): bigint | undefined {
  const fromMs = question.accepted?.fromMs ?? 0n;

  const hasReports = question.kinds.length === 0 || question.kinds.some((kind) => REPORTS.has(kind));
  const asksForEarlierEvents = (question.occurred?.fromMs ?? 0n) < fromMs;
  const isOldEnough = fromMs + FLOOR_AGE_MIN_MS <= checkpoint.existedNoLaterThanS * 1000n;
  return hasReports && asksForEarlierEvents && isOldEnough ? fromMs : undefined;
}

export function DeletedNotice({ answer }: { answer: AnswerVerifier }): JSX.Element | null {
  const text = useText(COMMON_TEXT);
  const beforeMs = mayLackDeleted(answer);
  if (beforeMs === undefined) return null;

  return (
    <Notice
      tone="warning"
      title={<Fill text={text.mayLackDeleted} values={{ time: <Time ms={beforeMs} /> }} />}
    />
  );
}
