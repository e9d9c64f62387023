// One data set: its entry, the applications and grants for it, and the entry's history.

import type { JSX } from "preact";

import { SCHEMA_TEXT } from "../../text/schema";
import { SHARING_TEXT } from "../../text/sharing";
import { ACTION_TEXT } from "../../text/write";
import { Quoted } from "../../ui/inline";
import { Card, Facts, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { useLoad } from "../../ui/use-load";
import { ApplicationTable } from "../applications/list";
import type { Entry } from "../generated/json";
import { GrantTable } from "../grants/list";
import { Loaded } from "../loaded";
import { PendingCards } from "../pending/card";
import { pageHref } from "../route";
import { DescriptionFacts, PartyFact } from "../sharing/facts";
import { HistoryCard } from "../sharing/history";
import { IncompleteNotice } from "../sharing/inline";
import { readApplications, readEntry, readGrants } from "../sharing/things";
import { OfferedActions } from "../write/offers";

function Actions({ entry }: { entry: Entry }): JSX.Element {
  const text = useText(ACTION_TEXT);
  const { data_set, items } = entry;
  const shown = { data_set, seen: entry.last_leaf };

  const subject = (
    <div class="draft-record">
      <h3>
        <Quoted text={entry.title} />
      </h3>
      <Facts>
        <PartyFact field="provider" name={entry.provider} />
      </Facts>
    </div>
  );

  return (
    <OfferedActions
      actions={[
        { label: text.apply, target: { route: "apply", ...shown }, items, subject },
        { label: text.grant, target: { route: "grant", ...shown }, items, subject },
        { label: text.updateEntry, target: { route: "update-entry", ...shown }, entry, subject },
        { label: text.withdrawEntry, target: { route: "withdraw-entry", ...shown }, subject },
      ]}
    />
  );
}

function EntryCard({ entry }: { entry: Entry }): JSX.Element {
  const text = useText(SHARING_TEXT);

  return (
    <Card title={text.now}>
      {entry.state === "withdrawn" && <Notice tone="bad" title={text.isWithdrawn} isState />}
      {entry.confidential && (
        <p>
          <b class="confidential">{text.confidential}</b>
        </p>
      )}
      <Facts>
        <DescriptionFacts of={entry} />
      </Facts>
      <Actions entry={entry} />
    </Card>
  );
}

/** The ledger lists only those that the bureau may read. */
function Paperwork({ code }: { code: string }): JSX.Element {
  const text = useText(SHARING_TEXT);
  const applications = useLoad((signal) => readApplications({ data_set: code }, signal));
  const grants = useLoad((signal) => readGrants({ data_set: code }, signal));

  const toUses = <a href={pageHref("search", { data_set: code })}>{text.recordsOfDataSet}</a>;
  return (
    <>
      <Loaded load={applications}>
        {(found) =>
          found.applications.length > 0 && (
            <Card title={text.waitingApplications}>
              <ApplicationTable
                title={text.waitingApplications}
                applications={found.applications}
                party="applicant"
              />
            </Card>
          )
        }
      </Loaded>
      <Card title={text.grants} aside={toUses}>
        <Loaded load={grants}>
          {(found) => [<IncompleteNotice of={found} />, <GrantTable grants={found.grants} party="grantee" />]}
        </Loaded>
      </Card>
    </>
  );
}

export function DataSetPage({ code }: { code: string }): JSX.Element {
  const text = useText(SHARING_TEXT);
  const { field } = useText(SCHEMA_TEXT);
  const load = useLoad((signal) => readEntry(code, signal));

  const title = load.state === "ready" ? (load.value?.title ?? code) : field("data_set");
  return (
    <>
      <Title text={title} />
      <Loaded load={load}>
        {(entry) => (
          <>
            {entry ? <EntryCard entry={entry} /> : <Notice tone="plain" title={text.noEntry} />}
            <PendingCards dataSet={code} />
            <Paperwork code={code} />
            {entry && <HistoryCard events={entry.history} />}
          </>
        )}
      </Loaded>
    </>
  );
}
