// The grants of an access review as the rows of a sheet.

import { COMMON_TEXT } from "../../text/common";
import { CSV_TEXT } from "../../text/csv";
import { REVIEW_TEXT } from "../../text/review";
import { SCHEMA_TEXT } from "../../text/schema";
import { useText } from "../../ui/preferences";
import { zoneName } from "../../ui/time";
import { useDirectory } from "../data/directory";
import type { Reviewed } from "../generated/json";
import { SIDES } from "../reports/report";
import { UNSTATED } from "../review/review";
import { optionalTime, SEPARATOR, timeCell } from "./file";
import type { SheetColumn } from "./file";

/** Last uses were searched for so many `days`. */
export function useGrantColumns(days: number): SheetColumn<Reviewed>[] {
  const [text, common, csv] = [useText(REVIEW_TEXT), useText(COMMON_TEXT), useText(CSV_TEXT)];
  const [{ field }, { titles }, zone] = [useText(SCHEMA_TEXT), useDirectory(), zoneName()];
  return [
    [field("authorisation"), ({ leaf }) => leaf],
    [text.state, ({ state }) => text.states[state]],
    [text.marked, ({ marks }) => marks.map((mark) => text.marks[mark]).join(SEPARATOR)],
    ...(["grantor", "grantee"] as const).flatMap((party): SheetColumn<Reviewed>[] => [
      [field(party), (grant) => grant[party]],
      [csv.titleOf(field(party)), (grant) => titles.party(grant[party])],
    ]),
    [text.amendment, ({ terms }) => (terms.amended ? terms.leaf : "")],
    [
      csv.titleOf(field("data_sets")),
      ({ terms }) => terms.data_sets.map((name) => titles.dataSet(name) ?? name).join(SEPARATOR),
    ],
    ...(["data_sets", "items", "purposes"] as const).map((name): SheetColumn<Reviewed> => [
      field(name),
      ({ terms }) => terms[name].join(SEPARATOR),
    ]),
    [field("processor"), ({ terms }) => terms.processor],
    [field("onward_allowed"), ({ terms }) => (terms.onward_allowed ? common.yes : common.no)],
    [text.validFrom, ({ terms }) => timeCell(terms.valid_from_ms)],
    [text.ends, ({ ends_at_ms }) => optionalTime(ends_at_ms)],
    [field("quota_rows"), ({ terms }) => terms.quota_rows || ""],
    ...SIDES.flatMap((side): SheetColumn<Reviewed>[] => [
      [`${field(side)} / ${text.rows} / ${common.unproven}`, (grant) => grant[side].rows],
      [`${field(side)} / ${text.lastUse(days)}`, (grant) => optionalTime(grant[side].last_use?.at_ms)],
      [`${field(side)} / ${common.record}`, (grant) => grant[side].last_use?.leaf],
    ]),
    [csv.zone, () => zone],
    ...SIDES.flatMap((side) =>
      UNSTATED.map((value): SheetColumn<Reviewed> => [
        `${field(side)} / ${text.unstated[value]}`,
        (grant) => grant[side].unstated[value],
      ]),
    ),
  ];
}
