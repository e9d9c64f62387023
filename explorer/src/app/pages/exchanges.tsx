// The exchanges of a reconciliation.

import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { RECONCILIATION_TEXT } from "../../text/reconciliation";
import { SCHEMA_TEXT } from "../../text/schema";
import { Fill, Joined, Quoted, Reference, Time } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Status } from "../../ui/status";
import { Paged, Table } from "../../ui/table";
import type { Column } from "../../ui/table";

export type ExchangeStatus = keyof typeof RECONCILIATION_TEXT.en.statuses;

export interface Exchange {
  readonly status: ExchangeStatus;
  readonly occurred_at: string;
  readonly exchange: string;
  readonly provider: string;
  readonly consumer: string;
  readonly provider_leaves: readonly number[];
  readonly consumer_leaves: readonly number[];
  readonly independent: boolean;
  readonly differences: readonly { field: string; provider: string; consumer: string }[];
}

function Side({ party, leaves }: { party: string; leaves: readonly number[] }): JSX.Element {
  const [text, common] = [useText(RECONCILIATION_TEXT), useText(COMMON_TEXT)];
  const links = leaves.map((leaf) => <Reference to="record" value={leaf} />);
  return (
    <div class="lines">
      <Quoted text={party} />
      {links.length > 0 ? (
        <span>
          {common.record} <Joined items={links} />
        </span>
      ) : (
        <Status tone="warning">{text.notReported}</Status>
      )}
    </div>
  );
}

function Differences({
  exchange: { differences, independent, status },
}: {
  exchange: Exchange;
}): JSX.Element | null {
  const [text, schema] = [useText(RECONCILIATION_TEXT), useText(SCHEMA_TEXT)];
  const lines = differences.map(({ field, provider, consumer }) => (
    <Fill
      text={text.difference}
      values={{
        field: schema.field(field),
        provider: <Quoted text={provider} />,
        consumer: <Quoted text={consumer} />,
      }}
    />
  ));
  if (!independent && (status === "matched" || status === "mismatched")) {
    lines.push(<Status tone="warning">{text.sameSubmitter}</Status>);
  }
  if (lines.length === 0) return null;
  return (
    <div class="lines">
      {lines.map((line) => (
        <span>{line}</span>
      ))}
    </div>
  );
}

export function ExchangeTable({ exchanges }: { exchanges: readonly Exchange[] }): JSX.Element {
  const [text, schema] = [useText(RECONCILIATION_TEXT), useText(SCHEMA_TEXT)];
  const name = ({ exchange, occurred_at }: Exchange): JSX.Element => (
    <div class="lines">
      <Reference to="exchange" value={exchange} />
      <Time ms={Date.parse(occurred_at)} />
    </div>
  );
  const columns: Column<Exchange>[] = [
    { name: schema.field("exchange"), cell: name },
    {
      name: schema.field("provider"),
      cell: (row) => <Side party={row.provider} leaves={row.provider_leaves} />,
    },
    {
      name: schema.field("consumer"),
      cell: (row) => <Side party={row.consumer} leaves={row.consumer_leaves} />,
    },
    { name: text.differences, cell: (row) => <Differences exchange={row} /> },
  ];
  const rowKey = (row: Exchange): string => [...row.provider_leaves, ...row.consumer_leaves].join();
  return <Paged items={exchanges}>{(page) => <Table columns={columns} rows={page} rowKey={rowKey} />}</Paged>;
}
