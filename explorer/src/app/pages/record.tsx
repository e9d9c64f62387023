import type { JSX } from "preact";
import { useContext } from "preact/hooks";

import { CASES_TEXT } from "../../text/cases";
import { COMMON_TEXT } from "../../text/common";
import { FINDING_TEXT } from "../../text/finding";
import { RECORD_TEXT } from "../../text/record";
import { markedStem, showsConfidential } from "../../ui/confidential";
import { CorrectionNotes } from "../../ui/correction-notes";
import { RecordFields } from "../../ui/fields";
import { Card, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { ReceiptFacts, Reservations, Verdict } from "../../ui/receipt";
import { Sentence } from "../../ui/sentence";
import { Notice } from "../../ui/status";
import { VerifiedMark } from "../../ui/steps";
import { useLoad } from "../../ui/use-load";
import type { Leaf } from "../../verifier";
import { CaseList } from "../cases/list";
import { Replies } from "../cases/remark";
import { PackageExport } from "../console/package";
import { FETCHED_RECEIPT_STEPS, useLedger } from "../data/ledger";
import type { FetchedReceipt } from "../data/ledger";
import { Download } from "../download";
import { FindingActions } from "../findings/actions";
import { Loaded } from "../loaded";
import { targetHref, thingHref } from "../route";
import { FindingNotes } from "../views/notes";
import { Viewed, ViewsContext } from "../views/viewed";
import { OtherReports } from "./other-reports";

function Related({ leaf: { index, record } }: { leaf: Leaf }): JSX.Element | null {
  const text = useText(RECORD_TEXT);
  const body = record?.body.value;
  if (!body) return null;
  const cited = "authorisation" in body ? body.authorisation?.index : undefined;
  const grant = record.body.case === "authorisationGranted" ? index : cited;
  const link = (href: string, label: string): JSX.Element => (
    <a class="button" href={href}>
      {label}
    </a>
  );
  return (
    <p class="actions">
      {grant !== undefined && link(targetHref("authorisation", String(grant)), text.grant)}
      {"licence" in body && body.licence && link(targetHref("licence", body.licence), text.licence)}
      {"exchange" in body && link(targetHref("exchange", body.exchange), text.exchange)}
      {"dataSet" in body && body.dataSet && link(thingHref("data-set", body.dataSet), text.dataSet)}
      {record.body.case === "sharingApplied" &&
        link(thingHref("application", String(index)), text.application)}
    </p>
  );
}

/** Stands beside the statement, so that nobody takes a third party's report for that of the named bureau. */
function VoiceNotice({ leaf }: { leaf: Leaf }): JSX.Element | null {
  const [text, view] = [useText(FINDING_TEXT), useContext(ViewsContext)?.get(leaf.index)];
  return view?.voice === "third_party" ? <Notice tone="warning" title={text.inOthersName} /> : null;
}

function MeaningCard({ leaf }: { leaf: Leaf }): JSX.Element | null {
  const [text, view] = [useText(FINDING_TEXT), useContext(ViewsContext)?.get(leaf.index)];
  if (!view || leaf.form === "ledger") return null;
  const hasNone = view.findings.length === 0 && view.voice !== "third_party";
  return (
    <Card title={text.meaning}>
      {hasNone && <p>{leaf.record ? text.noFinding : text.unread}</p>}
      <FindingNotes leaf={leaf} action={(finding) => <FindingActions finding={finding} />} />
      <CorrectionNotes leaf={leaf} />
    </Card>
  );
}

function FollowUpCards({ leaf }: { leaf: Leaf }): JSX.Element {
  const text = useText(CASES_TEXT);
  const { replies = [], cases = [] } = useContext(ViewsContext)?.get(leaf.index) ?? {};
  // A reply to a case is shown with that case.
  const others = replies.filter(
    (reply) => !cases.some((it) => it.replies.some((each) => each.leaf === reply.leaf)),
  );
  return (
    <>
      {others.length > 0 && (
        <Card title={text.replies}>
          <Replies replies={others} />
          <p class="muted">{text.whichCounts}</p>
        </Card>
      )}
      {cases.length > 0 && (
        <Card title={text.cases}>
          <CaseList cases={cases} />
        </Card>
      )}
    </>
  );
}

function ReceiptView({ receipt }: { receipt: FetchedReceipt }): JSX.Element {
  const [text, common] = [useText(RECORD_TEXT), useText(COMMON_TEXT)];
  const { leaf } = receipt;
  const stem = markedStem(`record-${leaf.index}`, showsConfidential(leaf));
  return (
    <>
      <Card
        title={common.what}
        aside={
          <VerifiedMark steps={FETCHED_RECEIPT_STEPS}>
            <p class="muted">{text.meaning}</p>
          </VerifiedMark>
        }
      >
        <p class="statement">
          <Sentence leaf={leaf} />
        </p>
        <VoiceNotice leaf={leaf} />
        <Reservations receipt={receipt} />
        <ReceiptFacts receipt={receipt} />
        <Related leaf={leaf} />
      </Card>
      <MeaningCard leaf={leaf} />
      <FollowUpCards leaf={leaf} />
      <div class="columns">
        {leaf.record && (
          <Card title={common.details}>
            <RecordFields leaf={leaf} />
          </Card>
        )}
        <div class="stack">
          <Card title={common.flags}>
            <Verdict receipt={receipt} />
          </Card>
          <Card title={text.evidence}>
            <Download
              label={text.download}
              file={() => ({ name: `${stem}.receipt`, content: receipt.file })}
            />
            {/* A case has its own package, with its records. */}
            {leaf.record?.body.case !== "caseOpened" && (
              <PackageExport name={`record-${leaf.index}`} contents={{ leaves: [leaf.index] }} />
            )}
          </Card>
        </div>
      </div>
    </>
  );
}

export function RecordPage({ index }: { index: bigint }): JSX.Element {
  const ledger = useLedger();
  const load = useLoad((signal) => ledger.receipt(index, signal));
  return (
    <>
      <Title text={useText(COMMON_TEXT).recordNumber(index)} />
      <Loaded load={load}>
        {(receipt) => (
          <Viewed leaves={[receipt.leaf]}>
            <ReceiptView receipt={receipt} />
            <OtherReports leaf={receipt.leaf} />
          </Viewed>
        )}
      </Loaded>
    </>
  );
}
