import type { JSX } from "preact";

import { FINDINGS_TEXT } from "../../text/findings";
import { INBOX_TEXT } from "../../text/inbox";
import { SHELL_TEXT } from "../../text/shell";
import { Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { useLoad } from "../../ui/use-load";
import { readCases } from "../cases/case";
import { useLedger } from "../data/ledger";
import { scopeOf } from "../findings/read";
import { Loaded } from "../loaded";
import { BasisNotice, GapNotices } from "../reports/basis";
import { BureauChoice, readBureau } from "../search/bureau-choice";
import { Option, PeriodInputs, RouteForm } from "../search/inputs";
import { AwaitingCard, CasesCard } from "./cards";
import { INBOX_LISTED, readInbox } from "./inbox";
import { InboxList, ReopenedCases, ServedList } from "./lists";

export function InboxPage({ params }: { params: URLSearchParams }): JSX.Element {
  const [text, findings] = [useText(INBOX_TEXT), useText(FINDINGS_TEXT)];
  const [own, scope] = [useLedger().context.bureau, scopeOf(params)];
  const initial = params.get("bureau") ?? String(own ?? "");
  const load = useLoad(async (signal) => {
    const bureau = readBureau(params) ?? own;
    if (bureau === null) return undefined;
    const [inbox, { cases }] = await Promise.all([
      readInbox(bureau, scope, INBOX_LISTED, signal),
      readCases(bureau, "unproven" in scope, signal),
    ]);
    return { inbox, cases, bureau, scope, canReply: (own ?? bureau) === bureau };
  });
  return (
    <>
      <Title text={useText(SHELL_TEXT).inbox}>{text.lead}</Title>
      <RouteForm page="inbox">
        <div class="fields">
          <BureauChoice name={findings.bureau} initial={initial} none={initial ? undefined : text.choose} />
          <PeriodInputs params={params} wholeHours />
          <button type="submit" class="primary">
            {findings.show}
          </button>
        </div>
        <Option params={params} name="unproven" />
      </RouteForm>
      <Loaded load={load}>
        {(loaded) =>
          loaded ? (
            <>
              <GapNotices basis={loaded.inbox.basis} />
              <AwaitingCard {...loaded} />
              <CasesCard {...loaded} />
              <InboxList {...loaded} list="changed" />
              <ReopenedCases {...loaded} />
              <InboxList {...loaded} list="awaiting" />
              <ServedList {...loaded} />
              <InboxList {...loaded} list="other" />
              <BasisNotice basis={loaded.inbox.basis} />
            </>
          ) : (
            <Notice tone="plain" title={text.noBureau} />
          )
        }
      </Loaded>
    </>
  );
}
