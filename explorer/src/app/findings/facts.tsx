// What is established about each bureau. The order is that of the bureaus' numbers, so that it ranks nobody.

import type { JSX } from "preact";

import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { grouped } from "../../text/table";
import { Bureau, useBureauName } from "../../ui/inline";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { Computed } from "../computed";
import { csvFile, sheetOf } from "../csv/file";
import type { SheetColumn } from "../csv/file";
import { Download } from "../download";
import { useGaps } from "../reports/basis";
import type { Basis } from "../reports/report";
import { Count } from "./count";
import { FACT_COUNTS, REPORT_COUNTS } from "./finding";
import type { BureauFacts, FindingTotals } from "./finding";
import type { Scope } from "./read";
import { factSelection } from "./selection";

export interface TotalsProps {
  totals: FindingTotals;
  basis: Basis;
  scope: Scope;
}

export function FactsCard({ totals: { facts }, basis, scope }: TotalsProps): JSX.Element {
  const [text, { types }] = [useText(FINDINGS_TEXT), useText(FINDING_TEXT)];
  const [bureauName, gaps] = [useBureauName(), useGaps()];
  const names = { ...types, ...text.counts };
  const bureau: Column<BureauFacts> = { name: text.bureau, cell: (row) => <Bureau number={row.bureau} /> };
  const ofFindings = FACT_COUNTS.map((name): Column<BureauFacts> => ({
    name: names[name],
    cell: (row) => (
      <Count value={row[name]} of={{ ...factSelection(name), bureau: row.bureau }} scope={scope} />
    ),
    isNumber: true,
  }));
  const ofReports = REPORT_COUNTS.map((name): Column<BureauFacts> => ({
    name: names[name],
    cell: (row) => grouped(row[name]),
    isNumber: true,
  }));
  const sheetColumns: SheetColumn<BureauFacts>[] = [
    [text.bureau, (row) => bureauName(row.bureau)],
    ...[...FACT_COUNTS, ...REPORT_COUNTS].map((name): SheetColumn<BureauFacts> => [
      names[name],
      (row) => row[name],
    ]),
  ];
  return (
    <Card title={text.facts} aside={<Computed />}>
      <p>
        {text.factsLead} {text.noComparison}
      </p>
      {facts.length > 0 ? (
        <>
          <Table columns={[bureau, ...ofFindings]} rows={facts} rowKey={(row) => row.bureau} />
          <p class="muted">{text.factsNote}</p>
          <details>
            <summary>{text.howReported}</summary>
            <Table columns={[bureau, ...ofReports]} rows={facts} rowKey={(row) => row.bureau} />
          </details>
          <Download
            label={text.downloadFacts}
            file={() => csvFile("facts", sheetOf(sheetColumns, facts), gaps(basis))}
          />
        </>
      ) : (
        <p class="empty">{text.none}</p>
      )}
    </Card>
  );
}
