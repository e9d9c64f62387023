// Who claims what about whom. There are no totals: a sum by accused would judge it on others' word.

import type { JSX } from "preact";

import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { Computed } from "../computed";
import { csvFile, sheetOf } from "../csv/file";
import type { SheetColumn } from "../csv/file";
import { Download } from "../download";
import { useGaps } from "../reports/basis";
import { Count } from "./count";
import type { TotalsProps } from "./facts";
import { ANSWERS, isMisuse, UNCONFIRMED } from "./finding";
import type { ClaimAnswer, PairClaims } from "./finding";
import { useFindingWords } from "./words";

export function ClaimsCard({ totals: { claims, pilot }, basis, scope }: TotalsProps): JSX.Element {
  const [text, { types }] = [useText(FINDINGS_TEXT), useText(FINDING_TEXT)];
  const [words, gaps] = [useFindingWords(), useGaps()];
  const pair: SheetColumn<PairClaims>[] = [
    [text.claimant, ({ claimant }) => words.claimant(claimant)],
    [
      text.concerns,
      ({ claimant, bureau }) =>
        bureau !== null && bureau === claimant
          ? `${words.concerned(bureau)} (${text.ownDepartments})`
          : words.concerned(bureau),
    ],
    [text.claim, ({ type }) => types[type]],
  ];
  const count = (answer: ClaimAnswer): Column<PairClaims> => ({
    name: text.answers[answer],
    cell: ({ type, claimant, bureau, [answer]: value }) => (
      <Count value={value} of={{ standing: "claim", type, answer, claimant, bureau }} scope={scope} />
    ),
    isNumber: true,
  });
  const part = (title: string, rows: PairClaims[], answers: readonly ClaimAnswer[]): JSX.Element => (
    <>
      <h3>{title}</h3>
      {rows.length > 0 ? (
        <Table
          columns={[
            ...pair.map(([name, cell]) => ({ name, cell })),
            ...answers
              .filter((answer) => answer !== "withheld" || rows.some((row) => row.withheld > 0))
              .map(count),
          ]}
          rows={rows}
          rowKey={({ claimant, bureau, type }) => [claimant, bureau, type].join()}
        />
      ) : (
        <p class="muted">{text.none}</p>
      )}
    </>
  );
  const sheetColumns = [
    ...pair,
    ...ANSWERS.map((answer): SheetColumn<PairClaims> => [text.answers[answer], (row) => row[answer]]),
  ];
  const others = claims.filter((row) => !isMisuse(row));
  return (
    <Card title={text.claims} aside={<Computed />}>
      <p>{text.claimsLead}</p>
      {part(text.misuseClaims, claims.filter(isMisuse), ANSWERS)}
      {part(text.reportClaims, others, others.some((row) => row.confirmed > 0) ? ANSWERS : UNCONFIRMED)}
      {others.some(({ type }) => type === "differs") && <p class="muted">{text.bothWays}</p>}
      {pilot.not_due > 0 && <p class="muted">{text.notDue(pilot.not_due)}</p>}
      {claims.length > 0 && (
        <Download
          label={text.downloadClaims}
          file={() => csvFile("claims", sheetOf(sheetColumns, claims), gaps(basis))}
        />
      )}
    </Card>
  );
}
