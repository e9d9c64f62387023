// The exchanges of a reconciliation as the rows of a sheet.

import { useContext } from "preact/hooks";

import { COMMON_TEXT } from "../../text/common";
import { CSV_TEXT } from "../../text/csv";
import { RECONCILIATION_TEXT } from "../../text/reconciliation";
import { REPORT_TEXT } from "../../text/report";
import { SCHEMA_TEXT } from "../../text/schema";
import { fill, SurroundingsContext, useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { zoneName } from "../../ui/time";
import { useCaseWords } from "../cases/words";
import { useFindingWords } from "../findings/words";
import type { Exchange, SideReport } from "../generated/json";
import { useDifferenceValue, useOnlyReporter, useRemarks } from "../reports/remarks";
import { SIDES } from "../reports/report";
import type { Side } from "../reports/report";
import { SEPARATOR, timeCell } from "./file";
import type { SheetColumn } from "./file";

function useSideColumns(): (side: Side) => SheetColumn<Exchange>[] {
  const [text, common] = [useText(RECONCILIATION_TEXT), useText(COMMON_TEXT)];
  const [csv, schema] = [useText(CSV_TEXT), useText(SCHEMA_TEXT)];
  const [{ titles }, bureauName] = [useContext(SurroundingsContext), useBureauName()];
  const marks = ({ voice, unattributed, late, corrections }: SideReport): string[] => [
    ...(voice === "third_party" ? [text.thirdParty] : []),
    ...(unattributed ? [text.unattributed] : []),
    ...(late ? [text.late] : []),
    ...corrections.map(({ field, was, value, leaf }) =>
      csv.correctionFrom(schema.field(field), was || common.notStated, value, leaf),
    ),
  ];
  return (side) => {
    const name = schema.field(side);
    const each = (cells: (report: SideReport) => string[]) => (row: Exchange) =>
      row.reports.flatMap((report) => (report.side === side ? cells(report) : [])).join(SEPARATOR);
    return [
      [name, (row) => row[side]],
      [csv.titleOf(name), (row) => titles?.party(row[side])],
      [`${name} / ${common.record}`, each(({ leaf }) => [String(leaf)])],
      [`${name} / ${common.submitter}`, each(({ submitter }) => [bureauName(submitter)])],
      [`${name} / ${text.remarks}`, each(marks)],
    ];
  };
}

export function useExchangeColumns(): SheetColumn<Exchange>[] {
  const [text, report, common] = [useText(RECONCILIATION_TEXT), useText(REPORT_TEXT), useText(COMMON_TEXT)];
  const [csv, schema, { titles }] = [
    useText(CSV_TEXT),
    useText(SCHEMA_TEXT),
    useContext(SurroundingsContext),
  ];
  const [onlyReporter, remarks, inWords] = [useOnlyReporter(), useRemarks(), useDifferenceValue()];
  const [words, caseWords] = [useFindingWords(), useCaseWords()];
  const difference = ({ field, provider, consumer }: Exchange["differences"][number]): string => {
    const values = {
      field: schema.field(field),
      provider: inWords(field, provider),
      consumer: inWords(field, consumer),
    };
    return fill(text.difference, (name) => values[name as keyof typeof values]).join("");
  };
  const allRemarks = (row: Exchange): string[] => [
    ...(row.status === "one_sided" ? [onlyReporter(row)] : []),
    ...remarks(row),
  ];
  const zone = zoneName();
  return [
    [text.status, ({ status }) => report.statuses[status][0]],
    [common.occurred, ({ occurred_at_ms }) => timeCell(occurred_at_ms)],
    [csv.zone, () => zone],
    [schema.field("exchange"), ({ exchange }) => exchange],
    [
      text.findings,
      ({ findings }) =>
        findings.flatMap((it) => [words.line(it), ...(it.case ? [caseWords.line(it.case)] : [])]).join(" "),
    ],
    [text.differences, ({ differences }) => differences.map(difference).join(SEPARATOR)],
    [schema.field("data_set"), ({ data_set }) => data_set],
    [csv.titleOf(schema.field("data_set")), ({ data_set }) => titles?.dataSet(data_set)],
    ...SIDES.flatMap(useSideColumns()),
    [text.remarks, (row) => allRemarks(row).join(SEPARATOR)],
  ];
}
