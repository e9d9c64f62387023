// Cases as the rows of a sheet.

import { CASES_TEXT } from "../../text/cases";
import { COMMON_TEXT } from "../../text/common";
import { CSV_TEXT } from "../../text/csv";
import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { zoneName } from "../../ui/time";
import { summaryOf } from "../cases/case";
import { useCaseWords } from "../cases/words";
import type { Case } from "../generated/json";
import { optionalTime, SEPARATOR, timeCell } from "./file";
import type { SheetColumn } from "./file";

export function useCaseColumns(): SheetColumn<Case>[] {
  const [text, common, csv] = [useText(CASES_TEXT), useText(COMMON_TEXT), useText(CSV_TEXT)];
  const [{ types }, { finding, status }] = [useText(FINDING_TEXT), useText(FINDINGS_TEXT)];
  const [words, bureauName, zone] = [useCaseWords(), useBureauName(), zoneName()];
  return [
    [text.case, ({ leaf }) => leaf],
    [status, (each) => words.state(summaryOf(each))],
    [text.against, ({ bureau }) => (bureau === null ? text.private : bureauName(bureau))],
    [finding, ({ type }) => type && types[type]],
    [text.records, ({ leaves }) => leaves.join(SEPARATOR)],
    [text.supervisor, ({ supervisor }) => bureauName(supervisor)],
    [text.opened, ({ opened_at_ms }) => timeCell(opened_at_ms)],
    [text.answerBy, ({ answer_by_ms }) => optionalTime(answer_by_ms)],
    [text.due, ({ due_ms }) => optionalTime(due_ms)],
    [csv.zone, () => zone],
    [text.confidential, ({ confidential }) => (confidential ? common.yes : common.no)],
    [text.ground, ({ ground }) => ground],
    [text.replies, ({ replies }) => replies.map(words.wholeReply).join(SEPARATOR)],
    [text.closing, ({ closing }) => closing?.text],
  ];
}
