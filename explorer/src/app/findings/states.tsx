// The states of findings, by pair of bureaus. Rows are in the order of the bureaus' numbers, and are not added.

import type { JSX } from "preact";

import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { localDate } from "../../ui/time";
import { csvFile, sheetOf } from "../csv/file";
import type { SheetColumn } from "../csv/file";
import { Download } from "../download";
import type { Basis, PairStates } from "../generated/json";
import { useGaps } from "../reports/basis";
import { Count } from "./count";
import { Dates } from "./dates";
import { CLEARING_REASONS, isAboutUse } from "./finding";
import type { FindingTotals } from "./finding";
import type { Scope } from "./read";
import { countOf, selectionOf } from "./selection";
import { useWordOf, WordOf } from "./word-of";
import { useFindingWords } from "./words";

const COUNTS = [
  ...(["open", "answered", "established"] as const).map((state) => [state, { states: [state] }] as const),
  ...CLEARING_REASONS.map((reason) => [reason, { states: ["cleared"], reason }] as const),
];

export interface TotalsProps {
  totals: FindingTotals;
  basis: Basis;
  scope: Scope;
}

interface PartProps {
  title: string;
  /** What the other bureau is to these findings. */
  otherName: string;
  rows: readonly PairStates[];
  scope: Scope;
}

function Part({ title, otherName, rows, scope }: PartProps): JSX.Element {
  const text = useText(FINDINGS_TEXT);
  const { topics } = useText(FINDING_TEXT);
  const words = useFindingWords();

  const columns: Column<PairStates>[] = [
    { name: text.concerns, cell: ({ bureau }) => words.concerned(bureau) },
    { name: otherName, cell: ({ other }) => (other === null ? "–" : words.concerned(other)) },
    {
      name: text.finding,
      cell: (row) => (
        <div class="lines">
          <span>{topics[row.type]}</span>
          <Dates of={row} />
          {isAboutUse(row) && <WordOf rows={[row]} />}
          {row.state_uncertain && <span class="muted">{text.uncertain}</span>}
        </div>
      ),
    },
    ...COUNTS.map(([name, selection]): Column<PairStates> => ({
      name: text.counts[name],
      cell: (row) => (
        <Count value={countOf([row], selection)} of={{ ...selection, ...selectionOf(row) }} scope={scope} />
      ),
      isNumber: true,
    })),
  ];

  return (
    <>
      <h3>{title}</h3>
      {rows.length > 0 ? (
        <Table
          columns={columns}
          rows={rows}
          rowKey={({ bureau, other, type }) => [bureau, other, type].join()}
        />
      ) : (
        <p class="muted">{text.none}</p>
      )}
    </>
  );
}

function Uses({ totals: { states, reader }, scope }: Omit<TotalsProps, "basis">): JSX.Element {
  const text = useText(FINDINGS_TEXT);
  const uses = states.filter(isAboutUse);
  const shared = { otherName: text.provider, scope };

  if (reader.reads_all) return <Part title={text.uses} rows={uses} {...shared} />;

  const ofOthers = uses.filter(({ bureau, other }) => bureau !== reader.bureau && other !== reader.bureau);
  return (
    <>
      <Part title={text.byUs} rows={uses.filter(({ bureau }) => bureau === reader.bureau)} {...shared} />
      <Part title={text.ofOurData} rows={uses.filter(({ other }) => other === reader.bureau)} {...shared} />
      {ofOthers.length > 0 && <Part title={text.otherUses} rows={ofOthers} {...shared} />}
    </>
  );
}

export function StatesCard({ totals, basis, scope }: TotalsProps): JSX.Element {
  const text = useText(FINDINGS_TEXT);
  const { topics } = useText(FINDING_TEXT);
  const words = useFindingWords();
  const gaps = useGaps();
  const wordOf = useWordOf();

  const { states, pilot } = totals;
  const ofReports = states.filter((row) => !isAboutUse(row));

  const columns: SheetColumn<PairStates>[] = [
    [text.concerns, ({ bureau }) => words.concerned(bureau)],
    [text.otherBureau, ({ other }) => other && words.concerned(other)],
    [text.finding, ({ type }) => topics[type]],
    [text.firstDay, ({ first_ms }) => localDate(first_ms)],
    [text.lastDay, ({ last_ms }) => localDate(last_ms)],
    ...COUNTS.map(([name]): SheetColumn<PairStates> => [text.counts[name], (row) => row[name]]),
    [text.wordOf, (row) => wordOf([row])],
  ];

  return (
    <Card title={text.byState}>
      <p>{text.noComparison}</p>
      <Uses totals={totals} scope={scope} />
      <Part title={text.reports} otherName={text.claimant} rows={ofReports} scope={scope} />
      {ofReports.some(({ type }) => type === "differs") && <p class="muted">{text.bothWays}</p>}
      {pilot.not_due > 0 && <p class="muted">{text.notDue(pilot.not_due)}</p>}
      {states.length > 0 && (
        <Download
          label={text.downloadStates}
          file={() => csvFile("states", sheetOf(columns, states), gaps(basis))}
        />
      )}
    </Card>
  );
}
