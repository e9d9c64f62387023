// The writes that wait for a second person, in the inbox and on the pages of the things that they are about.

import type { JSX } from "preact";
import { useState } from "preact/hooks";

import type { Record as LedgerRecord } from "../../gen/muniment/v1/record_pb";
import { PENDING_TEXT } from "../../text/pending";
import { SHARING_TEXT } from "../../text/sharing";
import { WRITE_TEXT } from "../../text/write";
import { Bureau, Fill, Time } from "../../ui/inline";
import { Card, Fact, Facts } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import { callLocal, problemOf } from "../data/api";
import type { Problem } from "../data/api";
import type { Application, Item, Pending } from "../generated/json";
import { Loaded, ProblemNotice } from "../loaded";
import { reloadPage, thingHref } from "../route";
import { WishFacts } from "../sharing/facts";
import { readRecord } from "../write/calls";
import { Differences } from "../write/differences";
import { DraftRecord } from "../write/draft-record";
import { OfferedActions } from "../write/offers";
import type { Task, WriteRoute } from "../write/task";
import { matterOf, readBackground } from "./background";
import type { Background } from "./background";
import { DiscardButton } from "./discard";
import { Colleague, EndingNotice } from "./ending";
import { usePending } from "./list";

interface Shown {
  pending: Pending;
  record: LedgerRecord;
}

function Heading({ pending: { route, preparer, prepared_at_ms } }: { pending: Pending }): JSX.Element {
  const text = useText(PENDING_TEXT);
  const { titles } = useText(WRITE_TEXT);

  const values = { person: <Colleague subject={preparer} />, time: <Time ms={prepared_at_ms} /> };
  return (
    <div>
      <h3>{titles[route as WriteRoute]}</h3>
      <p>
        <Fill text={text.prepared} values={values} />
      </p>
    </div>
  );
}

function AnsweredApplication({ of, items }: { of: Application; items: readonly Item[] }): JSX.Element {
  const text = useText(PENDING_TEXT);
  const sharing = useText(SHARING_TEXT);
  const [submission] = of.history;

  const application = (
    <a href={thingHref("application", of.leaf)} target="_blank">
      {sharing.application(of.leaf)}
    </a>
  );
  return (
    <div class="draft-record">
      <p>
        <Fill text={text.answers} values={{ application }} />
      </p>
      <Facts>
        <Fact name={sharing.appliedThrough}>{submission && <Bureau number={submission.bureau} />}</Fact>
        <WishFacts of={of} items={items} />
      </Facts>
    </div>
  );
}

function WaitingWrite({ pending, record, background }: Shown & { background: Background }): JSX.Element {
  const text = useText(PENDING_TEXT);
  const { application, ...known } = background;
  const { items } = known;

  const subject = (
    <>
      <Heading pending={pending} />
      {application && <AnsweredApplication of={application} items={items} />}
    </>
  );
  const task: Task = { target: { route: "second-confirmation", pending: pending.id }, subject, ...known };
  const write = (
    <>
      <Heading pending={pending} />
      <Differences task={task} record={record} />
      <DraftRecord record={record} items={items} />
    </>
  );

  return (
    <>
      {write}
      <OfferedActions actions={[{ label: text.review, ...task }]}>
        <DiscardButton id={pending.id} items={items}>
          {write}
        </DiscardButton>
      </OfferedActions>
    </>
  );
}

function DismissButton({ id }: { id: string }): JSX.Element {
  const text = useText(PENDING_TEXT);
  const [problem, setProblem] = useState<Problem>();

  const dismiss = (): void => {
    const dismissed = callLocal("dismiss", { pending: id }, new AbortController().signal);
    dismissed.then(reloadPage, (error: unknown) => setProblem(problemOf(error)));
  };
  return (
    <>
      {problem && <ProblemNotice problem={problem} />}
      <div class="actions write-actions">
        <button type="button" onClick={dismiss}>
          {text.dismiss}
        </button>
      </div>
    </>
  );
}

function PendingWrite({ pending, record }: Shown): JSX.Element {
  const text = useText(PENDING_TEXT);
  const load = useLoad((signal) => readBackground(record, signal));

  return (
    <div class="stack pending-write">
      <Loaded load={load}>
        {(background) =>
          pending.ending ? (
            <>
              <Heading pending={pending} />
              <EndingNotice ending={pending.ending} items={background.items}>
                <p>{text.prepareAgain}</p>
              </EndingNotice>
              <DraftRecord record={record} items={background.items} />
              <DismissButton id={pending.id} />
            </>
          ) : (
            <WaitingWrite pending={pending} record={record} background={background} />
          )
        }
      </Loaded>
    </div>
  );
}

interface Props {
  application?: number;
  grant?: number;
  dataSet?: string;
}

/** Shows the writes about one application, grant or data set. Without any of these, it shows all. */
export function PendingCards({ application, grant, dataSet }: Props): JSX.Element | null {
  const text = useText(PENDING_TEXT);
  const load = usePending();

  if (load.state === "loading") return null;
  if (load.state === "failed") {
    return (
      <Card title={text.title}>
        <Loaded load={load}>{() => null}</Loaded>
      </Card>
    );
  }

  const isAbout = ({ record }: Shown): boolean => {
    const matter = matterOf(record);
    if (application !== undefined) return matter.application === application;
    if (grant !== undefined) return matter.grant === grant;
    return dataSet === undefined || matter.dataSets.includes(dataSet);
  };
  const all = load.value.map((pending) => ({ pending, record: readRecord(pending.record).record }));
  const ended = all.filter(isAbout).filter(({ pending }) => pending.ending);
  const waiting = all.filter(isAbout).filter(({ pending }) => !pending.ending);

  const write = (shown: Shown): JSX.Element => <PendingWrite key={shown.pending.id} {...shown} />;
  return (
    <>
      {ended.length > 0 && <Card title={text.endedTitle}>{ended.map(write)}</Card>}
      {waiting.length > 0 && (
        <Card title={text.title}>
          {waiting.map(write)}
          <p class="muted">{text.startsLater}</p>
        </Card>
      )}
    </>
  );
}
