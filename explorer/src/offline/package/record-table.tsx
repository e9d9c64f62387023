import type { JSX } from "preact";

import type { Package, Row } from "../../package";
import { COMMON_TEXT } from "../../text/common";
import { PACKAGE_TEXT } from "../../text/package";
import { FlagCodes } from "../../ui/flags";
import { Bureau, Joined, Time } from "../../ui/inline";
import { KindOrFailure } from "../../ui/outcome";
import { useText } from "../../ui/preferences";
import { Sentence } from "../../ui/sentence";
import { Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { flagCodes } from "../../verifier";
import { ThirdPartyNote } from "./third-party-note";

export function RecordTable({ of, rows }: { of: Package; rows: readonly Row[] }): JSX.Element {
  const [text, common] = [useText(PACKAGE_TEXT), useText(COMMON_TEXT)];
  const remarks = ({ isMatch, form, stub, correctedBy }: Row, followUps: readonly bigint[]): string[] =>
    [
      of.answer !== undefined && !isMatch && text.remark.related,
      form === "withheld" && text.remark.withheld,
      stub.imprecise && text.remark.imprecise,
      correctedBy.length > 0 && text.remark.corrected(correctedBy.join(common.separator)),
      followUps.length > 0 && text.remark.followedUp(followUps.join(common.separator)),
    ].filter((remark) => remark !== false);
  const statement = (row: Row): JSX.Element => (
    <>
      {row.statement ? <Sentence leaf={row.statement} /> : <Bureau number={row.stub.submitter} />}
      <div class="remark">
        <ThirdPartyNote index={row.index} from={of} />
        <Joined items={remarks(row, of.followUps.of(row))} />
      </div>
    </>
  );
  const columns: Column<Row>[] = [
    { name: common.record, cell: ({ index }) => String(index) },
    { name: common.kind, cell: ({ stub, outcome }) => <KindOrFailure kind={stub.kind} outcome={outcome} /> },
    { name: text.statement, cell: statement, isWide: true },
    { name: common.occurred, cell: ({ stub }) => <Time ms={stub.occurredAtMs} /> },
    { name: common.accepted, cell: ({ stub }) => <Time ms={stub.acceptedAtMs} /> },
    { name: common.flags, cell: ({ stub }) => <FlagCodes codes={flagCodes(stub.verdict)} isRaised /> },
  ];
  return <Table columns={columns} rows={rows} rowKey={({ index }) => index} />;
}
