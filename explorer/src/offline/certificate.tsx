// The certificate. Each of its parts has a bounded number of lines, so that it prints on one A4 page.

import type { ComponentChildren, JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import { OFFLINE_TEXT } from "../text/offline";
import { AnswerReservations, ProvenComplete, QuestionFacts, useConditions } from "../ui/answer";
import { BodyRows } from "../ui/fields";
import { Icon } from "../ui/icon";
import { Quoted, Time } from "../ui/inline";
import { Fact, Facts } from "../ui/layout";
import { LeafTable } from "../ui/leaf-table";
import { useText } from "../ui/preferences";
import { ReceiptFacts, Reservations, Verdict } from "../ui/receipt";
import { Sentence } from "../ui/sentence";
import { Notice } from "../ui/status";
import { flagCodes, toHex } from "../verifier";
import type { Leaf, VerifiedAnswer, VerifiedReceipt } from "../verifier";
import type { Circumstances } from "./check";

/** The lines that an answer's conditions, its records and the members share. */
const SHARED_LINES = 38;
const CONDITION_LINES = 2;
const VALUES_MAX = 3;
/** With more members and flags than this, a receipt's certificate is printed smaller. */
const ROOMY_LINES_MAX = 6;

/** The first records that fit into so many lines. A record has two, or one for each flag, and a margin. */
function fitting(leaves: readonly Leaf[], lines: number): readonly Leaf[] {
  let used = 0;
  const end = leaves.findIndex(({ stub }) => {
    used += Math.max(flagCodes(stub.verdict).length, 2) + 0.5;
    return used > lines;
  });
  return end < 0 ? leaves : leaves.slice(0, end);
}

interface FrameProps {
  circumstances: Circumstances;
  isDense: boolean;
  children: ComponentChildren;
}

function Frame({
  circumstances: { trust, fileName, sha256, checkedAtMs },
  isDense,
  children,
}: FrameProps): JSX.Element {
  const [text, common] = [useText(OFFLINE_TEXT), useText(COMMON_TEXT)];
  return (
    <article class={isDense ? "certificate dense" : "certificate"} aria-label={text.certificate}>
      <h2>
        <Icon name="seal" /> {text.certificate}
      </h2>
      {children}
      <h3>{text.compare}</h3>
      <p class="muted">{text.compareDetail}</p>
      <Facts>
        <Fact name={common.ledger}>
          <Quoted text={trust.origin} />
        </Fact>
        <Fact name={common.ledgerId}>
          <code>{toHex(trust.ledgerId)}</code>
        </Fact>
        {trust.newest.members.map(({ code, cosigningKey }) => (
          <Fact key={code} name={code}>
            <code>{cosigningKey.text.slice(cosigningKey.text.indexOf("+") + 1)}</code>
          </Fact>
        ))}
      </Facts>
      <h3>{text.check}</h3>
      <Facts>
        <Fact name={text.file}>
          <Quoted text={fileName} />
        </Fact>
        <Fact name={text.sha256}>
          <code>{sha256}</code>
        </Fact>
        <Fact name={text.checkedAt}>
          <Time ms={checkedAtMs} />
        </Fact>
      </Facts>
      <p class="muted print-only">{text.shortened}</p>
    </article>
  );
}

export function ReceiptCertificate(props: {
  receipt: VerifiedReceipt;
  circumstances: Circumstances;
}): JSX.Element {
  const [text, common] = [useText(OFFLINE_TEXT), useText(COMMON_TEXT)];
  const { receipt, circumstances } = props;
  const { leaf } = receipt;
  const lines = circumstances.trust.newest.members.length + flagCodes(leaf.stub.verdict).length;
  return (
    <Frame circumstances={circumstances} isDense={lines > ROOMY_LINES_MAX}>
      <Notice tone="good" title={text.receiptValid}>
        <p>{text.receiptMeaning}</p>
      </Notice>
      <Reservations receipt={receipt} />
      <h3>{common.recordNumber(leaf.index)}</h3>
      <p class="statement">
        <Sentence leaf={leaf} />
      </p>
      <ReceiptFacts receipt={receipt} />
      <div class="body print-only">
        <Facts>{leaf.record && <BodyRows record={leaf.record} />}</Facts>
      </div>
      <h3>{common.flags}</h3>
      <Verdict receipt={receipt} />
    </Frame>
  );
}

export function AnswerCertificate(props: {
  answer: VerifiedAnswer;
  circumstances: Circumstances;
}): JSX.Element {
  const [text, common] = [useText(OFFLINE_TEXT), useText(COMMON_TEXT)];
  const { answer, leaves } = props.answer;
  const { members } = props.circumstances.trust.newest;
  const spare = SHARED_LINES - CONDITION_LINES * useConditions(answer.question).length - members.length;
  const shown = fitting(leaves, spare);
  return (
    <Frame circumstances={props.circumstances} isDense={spare < 0}>
      <ProvenComplete answer={answer} leaves={leaves}>
        <p>{text.answerMeaning}</p>
      </ProvenComplete>
      <AnswerReservations answer={answer} />
      <h3>{common.question}</h3>
      <QuestionFacts question={answer.question} valuesMax={VALUES_MAX} />
      <div class="print-only">
        {shown.length > 0 && <LeafTable leaves={shown} />}
        {leaves.length > shown.length && <p>{text.moreRecords(leaves.length - shown.length)}</p>}
      </div>
    </Frame>
  );
}
