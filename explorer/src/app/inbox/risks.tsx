// The held grants that are unusable or will be soon, although no record about them says so.

import type { JSX } from "preact";

import { INBOX_TEXT } from "../../text/inbox";
import { SCHEMA_TEXT } from "../../text/schema";
import { SHARING_TEXT } from "../../text/sharing";
import { Named } from "../../ui/inline";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Paged, Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import type { GrantAtRisk } from "../generated/json";
import { RiskLine } from "../grants/state";
import { thingHref } from "../route";
import { DataSets } from "../sharing/inline";
import { grantsAtRisk } from "./news";
import type { GrantNews } from "./news";

export function RisksCard({ risks }: { risks: readonly GrantAtRisk[] }): JSX.Element | null {
  const text = useText(INBOX_TEXT);
  const sharing = useText(SHARING_TEXT);
  const { field } = useText(SCHEMA_TEXT);
  if (risks.length === 0) return null;

  const columns: Column<GrantNews<GrantAtRisk>>[] = [
    {
      name: sharing.grant,
      cell: ([{ leaf, terms }]) => (
        <a href={thingHref("authorisation", leaf)}>
          <DataSets codes={terms.data_sets} />
        </a>
      ),
    },
    {
      name: text.what,
      cell: (row) =>
        row.map((grant) => (
          <div key={grant.risk} class="lines">
            <b>{text.risks[grant.risk]}</b>
            <span>
              <RiskLine risk={grant.risk} grant={grant} />
            </span>
          </div>
        )),
      isWide: true,
    },
    { name: field("grantor"), cell: ([{ terms }]) => <Named kind="party" name={terms.grantor} /> },
  ];

  return (
    <Card title={text.atRisk}>
      <Paged items={grantsAtRisk(risks)} size={5} pagerName={text.atRisk}>
        {(page) => <Table columns={columns} rows={page} rowKey={([{ leaf }]) => leaf} />}
      </Paged>
    </Card>
  );
}
