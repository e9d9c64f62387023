// The exchanges of a reconciliation.

import type { JSX } from "preact";

import { RECONCILIATION_TEXT } from "../../text/reconciliation";
import { SCHEMA_TEXT } from "../../text/schema";
import { CorrectionNote } from "../../ui/correction-notes";
import { CorrectedValue } from "../../ui/fields";
import { Bureau, Fill, Named, Quoted, Reference, Time } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Status } from "../../ui/status";
import { Paged, Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { isOwnName } from "../data/department";
import { useDirectory, useIsLimited } from "../data/directory";
import { useLedger } from "../data/ledger";
import { CaseLine } from "../cases/words";
import { isCounted } from "../findings/finding";
import { FindingLine } from "../findings/words";
import type { Exchange, SideReport } from "../generated/json";
import { pageHref } from "../route";
import { useDifferenceValue, useOnlyReporter, useRemarks } from "./remarks";
import { SIDES } from "./report";
import type { Side } from "./report";

/** Only auditors and supervisors may search by an exchange ID alone. Others add a name that they own. */
function ExchangeLink({ row }: { row: Exchange }): JSX.Element {
  const [{ bureaus }, caller] = [useDirectory(), useLedger().context];
  const isLimited = useIsLimited();
  const own = SIDES.find((side) => isOwnName(row[side], caller, bureaus));
  const limit: Record<string, string> = own ? { [own]: row[own] } : { submitter: String(caller.bureau) };
  return (
    <a href={pageHref("search", { exchange: row.exchange, ...(isLimited && limit) })}>
      <Quoted text={row.exchange} />
    </a>
  );
}

function Reported({ report }: { report: SideReport }): JSX.Element {
  const text = useText(RECONCILIATION_TEXT);
  const values = {
    record: <Reference to="record" value={report.leaf} />,
    bureau: <Bureau number={report.submitter} />,
  };
  const correction = ({ leaf, field, value }: SideReport["corrections"][number], at: number): JSX.Element => {
    // As on the record's page, each is compared with the recorded value.
    const was = report.corrections.find((first) => first.field === field)?.was;
    const isReplaced = report.corrections.slice(at + 1).some((later) => later.field === field);
    return (
      <CorrectionNote
        kind="access_executed"
        correction={{ index: leaf, field, value, reason: "", isReplaced }}
        was={was ? <CorrectedValue kind="access_executed" path={field} text={was} /> : undefined}
      />
    );
  };
  return (
    <>
      <span class="muted">
        <Fill text={text.reportedBy} values={values} />
      </span>
      {report.voice === "third_party" && <Status tone="plain">{text.thirdParty}</Status>}
      {report.unattributed && <Status tone="plain">{text.unattributed}</Status>}
      {report.late && <Status tone="warning">{text.late}</Status>}
      {report.corrections.map(correction)}
    </>
  );
}

/** It says who states the exchange. Only the exchange's findings accuse anyone. */
function Unreported({ row }: { row: Exchange }): JSX.Element | null {
  const [text, onlyReporter] = [useText(RECONCILIATION_TEXT), useOnlyReporter()];
  if (row.status === "pending") return <Status tone="plain">{text.notDue}</Status>;
  if (row.status === "cannot_tell") return <Status tone="plain">{text.notVisible}</Status>;
  return row.status === "one_sided" ? <Status tone="plain">{onlyReporter(row)}</Status> : null;
}

function SideCell({ row, side }: { row: Exchange; side: Side }): JSX.Element {
  const reports = row.reports.filter((report) => report.side === side);
  return (
    <div class="lines">
      <Named kind="party" name={row[side]} />
      {reports.map((report) => (
        <Reported key={report.leaf} report={report} />
      ))}
      {reports.length === 0 && <Unreported row={row} />}
    </div>
  );
}

function Findings({ row }: { row: Exchange }): JSX.Element {
  const [text, schema] = [useText(RECONCILIATION_TEXT), useText(SCHEMA_TEXT)];
  const [remarks, inWords] = [useRemarks(), useDifferenceValue()];
  const difference = ({ field, provider, consumer }: Exchange["differences"][number]): JSX.Element => {
    const value = (raw: string): JSX.Element => (
      <b>
        <Quoted text={inWords(field, raw)} />
      </b>
    );
    const values = { field: schema.field(field), provider: value(provider), consumer: value(consumer) };
    return (
      <span>
        <Fill text={text.difference} values={values} />
      </span>
    );
  };
  return (
    <div class="lines">
      {row.differences.map(difference)}
      {row.findings.filter(isCounted).map((finding) => (
        <>
          <FindingLine finding={finding} />
          {finding.case && <CaseLine summary={finding.case} />}
        </>
      ))}
      {remarks(row).map((remark) => (
        <Status tone="plain">{remark}</Status>
      ))}
    </div>
  );
}

export function ExchangeTable({ exchanges }: { exchanges: readonly Exchange[] }): JSX.Element {
  const [text, schema, remarks] = [useText(RECONCILIATION_TEXT), useText(SCHEMA_TEXT), useRemarks()];
  const name = (row: Exchange): JSX.Element => (
    <div class="lines">
      <ExchangeLink row={row} />
      <Time ms={row.occurred_at_ms} />
      {row.data_set && <Named kind="dataSet" name={row.data_set} />}
    </div>
  );
  const hasFindings = exchanges.some(
    (row) => row.differences.length + row.findings.length + remarks(row).length > 0,
  );
  const columns: Column<Exchange>[] = [
    { name: text.exchange, cell: name },
    ...SIDES.map((side) => ({
      name: schema.field(side),
      cell: (row: Exchange) => <SideCell row={row} side={side} />,
    })),
    ...(hasFindings ? [{ name: text.findings, cell: (row: Exchange) => <Findings row={row} /> }] : []),
  ];
  const rowKey = (row: Exchange): string => row.reports.map(({ leaf }) => leaf).join();
  return (
    <div class="exchanges">
      <Paged items={exchanges} size={10}>
        {(page) => <Table columns={columns} rows={page} rowKey={rowKey} />}
      </Paged>
    </div>
  );
}
