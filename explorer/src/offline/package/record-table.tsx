import type { JSX } from "preact";

import type { Package, Row } from "../../package";
import { COMMON_TEXT } from "../../text/common";
import { PACKAGE_TEXT } from "../../text/package";
import { KindOrAct } from "../../ui/act";
import { CorrectionNotes } from "../../ui/correction-notes";
import { FlagCodes } from "../../ui/flags";
import { Bureau, Joined, Time } from "../../ui/inline";
import { OccurredAt } from "../../ui/leaf-table";
import { useText } from "../../ui/preferences";
import { Sentence } from "../../ui/sentence";
import { Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { flagCodes } from "../../verifier";
import { RecordNotes } from "./record-notes";

export function RecordTable({ of, rows }: { of: Package; rows: readonly Row[] }): JSX.Element {
  const text = useText(PACKAGE_TEXT);
  const common = useText(COMMON_TEXT);

  const remarks = ({ isInAnswer, isMatch, form, stub }: Row): string[] =>
    [
      isMatch && !isInAnswer && text.remark.gained,
      isInAnswer && !isMatch && text.remark.lost,
      of.answer !== undefined && !isInAnswer && !isMatch && text.remark.related,
      form === "withheld" && text.remark.withheld,
      stub.imprecise && text.remark.imprecise,
    ].filter((remark) => remark !== false);

  const statement = (row: Row): JSX.Element => (
    <>
      {row.record ? <Sentence leaf={row} /> : <Bureau number={row.stub.submitter} />}
      <div class="remark">
        <Joined items={remarks(row)} />
      </div>
      <CorrectionNotes leaf={row} />
      <RecordNotes of={row} from={of} />
    </>
  );

  const columns: Column<Row>[] = [
    { name: common.record, cell: ({ index }) => String(index) },
    { name: common.kind, cell: (row) => <KindOrAct leaf={row} /> },
    { name: text.statement, cell: statement, isWide: true },
    { name: common.occurred, cell: (row) => <OccurredAt leaf={row} /> },
    { name: common.accepted, cell: ({ stub }) => <Time ms={stub.acceptedAtMs} /> },
    { name: common.flags, cell: ({ stub }) => <FlagCodes codes={flagCodes(stub.verdict)} isRaised /> },
  ];
  return <Table columns={columns} rows={rows} rowKey={({ index }) => index} />;
}
