import type { JSX } from "preact";

import { SCHEMA_TEXT } from "../../text/schema";
import { SHARING_TEXT } from "../../text/sharing";
import { SHELL_TEXT } from "../../text/shell";
import { Named } from "../../ui/inline";
import { Card, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Paged, Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { localDate } from "../../ui/time";
import { useLoad } from "../../ui/use-load";
import { useLedger } from "../data/ledger";
import type { Application } from "../generated/json";
import { Loaded } from "../loaded";
import { SIDES } from "../reports/report";
import type { Side } from "../reports/report";
import { pageHref, thingHref } from "../route";
import { ApplicationState, DataSets, IncompleteNotice, Texts } from "../sharing/inline";
import { readApplications } from "../sharing/things";

interface TableProps {
  title: string;
  applications: readonly Application[];
  party: "applicant" | "provider";
}

/** The newest first. */
export function ApplicationTable({ title, applications, party }: TableProps): JSX.Element {
  const text = useText(SHARING_TEXT);
  const { field } = useText(SCHEMA_TEXT);
  if (applications.length === 0) return <p class="empty">{text.noApplications}</p>;

  const columns: Column<Application>[] = [
    {
      name: field("application"),
      cell: ({ leaf, data_sets }) => (
        <a href={thingHref("application", leaf)}>
          <DataSets codes={data_sets} />
        </a>
      ),
    },
    { name: field(party), cell: (application) => <Named kind="party" name={application[party]} /> },
    { name: field("purposes"), cell: ({ purposes }) => <Texts texts={purposes} ifNone={text.anyPurpose} /> },
    {
      name: text.actions.submitted,
      cell: ({ history: [first] }) => first && <span class="time">{localDate(first.accepted_at_ms)}</span>,
    },
    { name: text.state, cell: (application) => <ApplicationState of={application} /> },
  ];

  return (
    <Paged items={[...applications].reverse()} size={10} pagerName={title}>
      {(page) => <Table columns={columns} rows={page} rowKey={({ leaf }) => leaf} />}
    </Paged>
  );
}

function SideCard({ side, withClosed }: { side: Side; withClosed: boolean }): JSX.Element {
  const title = useText(SHARING_TEXT).applicationsOf[side];
  const own = useLedger().context.bureau ?? undefined;
  const load = useLoad((signal) => readApplications({ [side]: own, with_closed: withClosed }, signal));

  return (
    <Card title={title}>
      <Loaded load={load}>
        {(found) => (
          <>
            <IncompleteNotice of={found} />
            <ApplicationTable
              title={title}
              applications={found.applications}
              party={side === "provider" ? "applicant" : "provider"}
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}

export function ApplicationsPage({ params }: { params: URLSearchParams }): JSX.Element {
  const text = useText(SHARING_TEXT);
  const onlyWaiting = params.has("waiting");

  return (
    <>
      <div class="card-head">
        <Title text={useText(SHELL_TEXT).pages.applications} />
        <a href={pageHref("applications", onlyWaiting ? {} : { waiting: "1" })}>
          {onlyWaiting ? text.showDecided : text.onlyWaiting}
        </a>
      </div>
      {SIDES.map((side) => (
        <SideCard key={side} side={side} withClosed={!onlyWaiting} />
      ))}
    </>
  );
}
