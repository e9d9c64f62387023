// Findings as the rows of a sheet.

import { useContext } from "preact/hooks";

import { CASES_TEXT } from "../../text/cases";
import { COMMON_TEXT } from "../../text/common";
import { CSV_TEXT } from "../../text/csv";
import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { SCHEMA_TEXT } from "../../text/schema";
import { SurroundingsContext, useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { zoneName } from "../../ui/time";
import { useCaseWords } from "../cases/words";
import { useFindingWords } from "../findings/words";
import type { ListedFinding } from "../generated/json";
import { SEPARATOR, timeCell } from "./file";
import type { SheetColumn } from "./file";

export function useFindingColumns(): SheetColumn<ListedFinding>[] {
  const [text, { types, topics, states }, common] = [
    useText(FINDINGS_TEXT),
    useText(FINDING_TEXT),
    useText(COMMON_TEXT),
  ];
  const [csv, schema, { titles }] = [
    useText(CSV_TEXT),
    useText(SCHEMA_TEXT),
    useContext(SurroundingsContext),
  ];
  const [words, bureauName, zone] = [useFindingWords(), useBureauName(), zoneName()];
  const [cases, caseWords] = [useText(CASES_TEXT), useCaseWords()];
  return [
    [common.record, ({ leaf }) => leaf],
    [common.occurred, ({ occurred_at_ms }) => timeCell(occurred_at_ms)],
    [text.lastChange, ({ accepted_at_ms }) => timeCell(accepted_at_ms)],
    [csv.zone, () => zone],
    [text.finding, ({ type, state }) => (state === "established" ? types : topics)[type]],
    [text.status, words.state],
    [text.concerns, ({ bureau }) => words.concerned(bureau)],
    [text.party, ({ name }) => name],
    [csv.titleOf(text.party), ({ name }) => titles?.party(name)],
    [text.subject, ({ what }) => what],
    [schema.field("exchange"), ({ exchange }) => exchange],
    [common.flags, ({ flags }) => flags.join(" ")],
    [csv.meanings, (finding) => words.flags(finding).join(SEPARATOR)],
    [common.submitter, ({ submitter }) => bureauName(submitter)],
    [text.otherRecord, ({ other_leaf }) => other_leaf],
    [cases.replyTo, ({ reply }) => reply?.text],
    [text.replyRecord, ({ reply }) => reply?.leaf],
    [cases.case, (finding) => finding.case && caseWords.line(finding.case)],
    [text.state, ({ state }) => states[state]],
    [text.source, words.source],
    [text.provider, ({ data_of }) => data_of && bureauName(data_of)],
    [text.notes, (finding) => words.notes(finding).join(SEPARATOR)],
  ];
}
