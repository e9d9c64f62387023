import type { JSX } from "preact";

import { FINDINGS_TEXT } from "../../text/findings";
import { INBOX_TEXT } from "../../text/inbox";
import { SHELL_TEXT } from "../../text/shell";
import { useBureauName } from "../../ui/inline";
import { Card, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Notice, Status } from "../../ui/status";
import { Paged, Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { useLoad } from "../../ui/use-load";
import { useIsConsole } from "../console/staff";
import { useIsLimited } from "../data/directory";
import { useLedger } from "../data/ledger";
import { scopeOf } from "../findings/read";
import { Loaded } from "../loaded";
import { PendingCards } from "../pending/card";
import { BasisNotice, LagNotice, WithheldNotice } from "../reports/basis";
import { BureauChoice, readBureau } from "../search/bureau-choice";
import { Option, PeriodInputs, RouteForm } from "../search/inputs";
import { IncompleteNotice } from "../sharing/inline";
import { ChangesCard } from "./changes";
import { INBOX_LISTED } from "./inbox";
import { InboxList, ServedList } from "./lists";
import { PunctualityCard } from "./punctuality";
import { RefusalsCard } from "./refusals";
import { RisksCard } from "./risks";
import { useRows } from "./rows";
import type { Props, Row } from "./rows";
import { Unready } from "./unready";
import { partsOf, useWork, valueOf } from "./work";
import type { Work } from "./work";

function Due({ row: { due, isOverdue } }: { row: Row }): JSX.Element {
  const text = useText(INBOX_TEXT);

  return (
    <div class="lines">
      <span class="time">{due ?? "–"}</span>
      {isOverdue && <Status tone="bad">{text.overdue}</Status>}
    </div>
  );
}

function WaitingCard({ work, ...props }: Props & { work: Work }): JSX.Element {
  const text = useText(INBOX_TEXT);
  const bureauName = useBureauName();
  const rows = useRows(work, props);

  const agenda = valueOf(work.agenda);
  const isReady = partsOf(work).every(({ state }) => state === "ready");
  const lacksCalendar =
    agenda?.tasks.length !== 0 && agenda?.calendars.some(({ version }) => version === null);
  const hasFindings = (valueOf(work.inbox)?.awaiting.length ?? 0) > 0;

  const columns: Column<Row>[] = [
    { name: text.due, cell: (row) => <Due row={row} /> },
    {
      name: text.what,
      cell: ({ heading, detail }) => (
        <div class="lines">
          <b>{heading}</b>
          {detail}
        </div>
      ),
      isWide: true,
    },
    { name: text.from, cell: ({ from }) => from },
    { name: text.action, cell: ({ action }) => action },
  ];

  return (
    <Card title={props.canReply ? text.waiting : text.waitingFor(bureauName(props.bureau))}>
      {agenda && <IncompleteNotice of={agenda} />}
      {rows.length > 0 && (
        <Paged items={rows} size={25} pagerName={text.waiting}>
          {(page) => <Table columns={columns} rows={page} rowKey={({ key }) => key} />}
        </Paged>
      )}
      {rows.length === 0 && isReady && <p class="empty">{text.nothing}</p>}
      <Unready loads={partsOf(work)} />
      {(hasFindings || lacksCalendar) && (
        <p class="muted">
          {hasFindings && text.notSummed} {lacksCalendar && text.noCalendar}
        </p>
      )}
    </Card>
  );
}

function BureauInbox(props: Props): JSX.Element {
  const text = useText(INBOX_TEXT);
  const work = useWork(props.bureau, props.scope, INBOX_LISTED);
  const inbox = valueOf(work.inbox);
  const isConsole = useIsConsole();

  return (
    <>
      {inbox && <LagNotice basis={inbox.basis} />}
      {isConsole && props.canReply && <PendingCards />}
      <WaitingCard work={work} {...props} />
      <RisksCard risks={valueOf(work.agenda)?.risks ?? []} />
      <PunctualityCard bureau={props.canReply ? undefined : props.bureau} />
      <RefusalsCard refusals={valueOf(work.agenda)?.refusals ?? []} />
      <ChangesCard changes={valueOf(work.agenda)?.changes ?? []} />
      {inbox && (
        <>
          <InboxList {...props} inbox={inbox} list="changed" />
          <InboxList {...props} inbox={inbox} list="awaiting" />
          <ServedList {...props} />
          <details>
            <summary>{text.showOthers}</summary>
            <InboxList {...props} inbox={inbox} list="other" />
          </details>
          <WithheldNotice basis={inbox.basis} />
          <BasisNotice basis={inbox.basis} />
        </>
      )}
    </>
  );
}

function Choices({ params }: { params: URLSearchParams }): JSX.Element {
  const text = useText(INBOX_TEXT);
  const findings = useText(FINDINGS_TEXT);
  const isLimited = useIsLimited();
  const own = useLedger().context.bureau;
  const initial = params.get("bureau") ?? String(own ?? "");

  return (
    <details class="screen-only" open={params.toString() !== "" || own === null}>
      <summary>{isLimited ? findings.choosePeriod : text.chooseOther}</summary>
      <RouteForm page="inbox">
        <div class="fields">
          {!isLimited && (
            <BureauChoice name={findings.bureau} initial={initial} none={initial ? undefined : text.choose} />
          )}
          <PeriodInputs params={params} wholeHours />
          <button type="submit" class="primary">
            {findings.show}
          </button>
        </div>
        <p class="muted">{text.byAcceptance}</p>
        <Option params={params} name="unproven" />
      </RouteForm>
    </details>
  );
}

export function InboxPage({ params }: { params: URLSearchParams }): JSX.Element {
  const text = useText(INBOX_TEXT);
  const { bureau: own, stale } = useLedger().context;

  const scope = { ...scopeOf(params), ...(stale && { unproven: "on" }) };
  // As a load, an invalid parameter is explained like any other failure.
  const chosen = useLoad(() => Promise.resolve().then(() => readBureau(params) ?? own));

  return (
    <>
      <Title text={useText(SHELL_TEXT).pages.inbox} />
      <Choices params={params} />
      <Loaded load={chosen}>
        {(bureau) =>
          bureau === null ? (
            <Notice tone="plain" title={text.noBureau} />
          ) : (
            <BureauInbox bureau={bureau} scope={scope} canReply={(own ?? bureau) === bureau} />
          )
        }
      </Loaded>
    </>
  );
}
