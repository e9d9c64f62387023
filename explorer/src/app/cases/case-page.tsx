// One case: its present state, and then the records that it is about.

import type { JSX } from "preact";

import { CASES_TEXT } from "../../text/cases";
import { INBOX_TEXT } from "../../text/inbox";
import { SHARING_TEXT } from "../../text/sharing";
import { Card, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { Paged } from "../../ui/table";
import { useLoad } from "../../ui/use-load";
import { callLocal } from "../data/api";
import { useLedger } from "../data/ledger";
import type { Case, ViewList } from "../generated/json";
import { ReplyCommands } from "../inbox/commands";
import { Loaded } from "../loaded";
import { ReceiptTable } from "../views/table";
import { CaseList } from "./list";

function CaseCards({ of }: { of: Case }): JSX.Element {
  const text = useText(CASES_TEXT);
  const { now } = useText(SHARING_TEXT);
  const { reply } = useText(INBOX_TEXT);
  const { bureau, stale } = useLedger().context;

  const commands = (): JSX.Element | false =>
    of.bureau === bureau && of.awaits_reply && <ReplyCommands title={reply} selectors={[of.leaf]} />;
  return (
    <>
      <Card title={now}>
        <CaseList cases={[of]} action={commands} />
      </Card>
      <Card title={text.records}>
        <Paged items={of.leaves} size={10} pagerName={text.records}>
          {(page) => <ReceiptTable key={page[0]} indices={page} unproven={stale} />}
        </Paged>
      </Card>
    </>
  );
}

export function CasePage({ index }: { index: bigint }): JSX.Element {
  const text = useText(CASES_TEXT);
  const { stale } = useLedger().context;
  const leaf = Number(index);

  const load = useLoad(async (signal) => {
    const { views } = await callLocal<ViewList>("views", { leaves: [leaf], unproven: stale }, signal);
    return views[0]?.cases.find((each) => each.leaf === leaf);
  });

  return (
    <>
      <Title text={`${text.case} ${leaf}`} />
      <Loaded load={load}>
        {(of) => (of ? <CaseCards of={of} /> : <Notice tone="plain" title={text.none} />)}
      </Loaded>
    </>
  );
}
