// One application: its present state above its history.

import type { JSX } from "preact";

import { SHARING_TEXT } from "../../text/sharing";
import { ACTION_TEXT } from "../../text/write";
import { Bureau } from "../../ui/inline";
import { Card, Fact, Facts, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { useLoad } from "../../ui/use-load";
import { useIsDepartment } from "../console/staff";
import type { Application, Item } from "../generated/json";
import { Loaded } from "../loaded";
import { PendingCards } from "../pending/card";
import { thingHref } from "../route";
import { PartyFact, WishFacts } from "../sharing/facts";
import { EventLine, HistoryCard } from "../sharing/history";
import { APPLICATION_TONES, DataSets } from "../sharing/inline";
import { readApplications, readItems } from "../sharing/things";
import { OfferedActions } from "../write/offers";

interface Props {
  of: Application;
  items: readonly Item[];
}

/** An applicant's name need not show which bureau is behind it. */
function SubmitterFact({ of: { history } }: { of: Application }): JSX.Element {
  const [submission] = history;
  return (
    <Fact name={useText(SHARING_TEXT).appliedThrough}>
      {submission && <Bureau number={submission.bureau} />}
    </Fact>
  );
}

function Actions({ of, items }: Props): JSX.Element {
  const text = useText(ACTION_TEXT);

  const application = of.leaf;
  const subject = (
    <div class="draft-record">
      <h3>
        <DataSets codes={of.data_sets} />
      </h3>
      <Facts>
        <SubmitterFact of={of} />
      </Facts>
    </div>
  );

  return (
    <OfferedActions
      actions={[
        { label: text.approve, target: { route: "approve", application }, terms: of, items, subject },
        { label: text.refuse, target: { route: "refuse", application }, subject },
        { label: text.withdrawApplication, target: { route: "withdraw-application", application }, subject },
      ]}
    />
  );
}

function StateCard({ of, items }: Props): JSX.Element {
  const text = useText(SHARING_TEXT);
  const [, decision] = of.history;

  return (
    <Card title={text.now}>
      <Notice tone={APPLICATION_TONES[of.state]} title={text.applicationStates[of.state]} isState>
        {decision && (
          <p>
            <EventLine event={decision} />
          </p>
        )}
        {of.grant !== null && (
          <p>
            <a href={thingHref("authorisation", of.grant)}>{text.toGrant}</a>
          </p>
        )}
        {of.confidential && (
          <p>
            <b class="confidential">{text.confidential}</b>
          </p>
        )}
      </Notice>
      <Facts>
        <PartyFact field="provider" name={of.provider} />
        <SubmitterFact of={of} />
        <WishFacts of={of} items={items} />
      </Facts>
      <Actions of={of} items={items} />
    </Card>
  );
}

export function ApplicationPage({ leaf }: { leaf: number }): JSX.Element {
  const text = useText(SHARING_TEXT);
  const unknown = useIsDepartment() ? text.noApplicationOfDepartment : text.noApplication;
  const load = useLoad(async (signal) => {
    const [application] = (await readApplications({ leaf, with_closed: true }, signal)).applications;
    return { application, items: await readItems(application?.data_sets ?? [], signal) };
  });

  return (
    <>
      <Title text={text.application(leaf)} />
      <Loaded load={load}>
        {({ application, items }) =>
          application ? (
            <>
              <PendingCards application={leaf} />
              <StateCard of={application} items={items} />
              <HistoryCard events={application.history} />
            </>
          ) : (
            <Notice tone="plain" title={unknown} />
          )
        }
      </Loaded>
    </>
  );
}
