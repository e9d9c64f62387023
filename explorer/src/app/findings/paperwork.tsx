// How each bureau keeps its records: what it entered late, and how it reports.

import type { JSX } from "preact";

import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { grouped } from "../../text/table";
import { Bureau } from "../../ui/inline";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import type { BureauReporting, LateBureau } from "../generated/json";
import { Count } from "./count";
import { REPORT_COUNTS } from "./finding";
import type { TotalsProps } from "./states";
import { useFindingWords } from "./words";

export function PaperworkCard({ totals, scope }: Omit<TotalsProps, "basis">): JSX.Element {
  const text = useText(FINDINGS_TEXT);
  const { types } = useText(FINDING_TEXT);
  const words = useFindingWords();

  const late: Column<LateBureau>[] = [
    { name: text.lateBy, cell: ({ bureau }) => <Bureau number={bureau} /> },
    {
      name: text.covered,
      cell: ({ bureau, findings }) => (
        <Count value={findings} of={{ type: "use", late_by: bureau }} scope={scope} />
      ),
      isNumber: true,
    },
    { name: text.longestDelay, cell: ({ delay_max_ms }) => words.delay(delay_max_ms), isNumber: true },
  ];

  const reporting: Column<BureauReporting>[] = [
    { name: text.bureau, cell: ({ bureau }) => <Bureau number={bureau} /> },
    ...REPORT_COUNTS.map((name): Column<BureauReporting> => ({
      name: text.counts[name],
      cell: (row) => grouped(row[name]),
      isNumber: true,
    })),
    {
      name: types.form,
      cell: ({ bureau, form }) => <Count value={form} of={{ type: "form", bureau }} scope={scope} />,
      isNumber: true,
    },
  ];

  return (
    <Card title={text.paperwork}>
      <p>{text.paperworkLead}</p>
      {totals.late_paperwork.length > 0 ? (
        <Table columns={late} rows={totals.late_paperwork} rowKey={({ bureau }) => bureau} />
      ) : (
        <p class="muted">{text.none}</p>
      )}
      {totals.facts.length > 0 && (
        <details>
          <summary>{text.howReported}</summary>
          <Table columns={reporting} rows={totals.facts} rowKey={({ bureau }) => bureau} />
        </details>
      )}
    </Card>
  );
}
