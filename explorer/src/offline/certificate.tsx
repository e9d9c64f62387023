// The certificate. Each of its parts has a bounded number of lines, so that it prints on one A4 page.

import type { ComponentChildren, JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import { OFFLINE_TEXT } from "../text/offline";
import { AnswerReservations, ProvenComplete, QuestionFacts, useConditions } from "../ui/answer";
import { bodyOf, BodyRows } from "../ui/fields";
import { Icon } from "../ui/icon";
import { Quoted, Time } from "../ui/inline";
import { Fact, Facts } from "../ui/layout";
import { LeafTable } from "../ui/leaf-table";
import { useText } from "../ui/preferences";
import { ReceiptFacts, Reservations, Verdict } from "../ui/receipt";
import { Sentence } from "../ui/sentence";
import { Notice } from "../ui/status";
import { flagCodes, reservationOf } from "../verifier";
import type { Admission, Leaf, VerifiedAnswer, VerifiedReceipt } from "../verifier";
import type { Circumstances } from "./check";
import { Comparison, comparisonLines } from "./comparison";

/** The lines that an answer's conditions, its records and the comparison share. */
const SHARED_LINES = 35;
const CONDITION_LINES = 2;
const VALUES_MAX = 3;
/** With more lines of comparison, body, flags and warnings than this, a receipt is printed smaller. */
const ROOMY_LINES_MAX = 20;
const WARNING_LINES = 3;

/** The first records that fit into so many lines. A record has two, or one for each flag, and a margin. */
function fitting(leaves: readonly Leaf[], lines: number): readonly Leaf[] {
  let used = 0;
  const end = leaves.findIndex(({ stub }) => {
    used += Math.max(flagCodes(stub.verdict).length, 2) + 0.5;
    return used > lines;
  });
  return end < 0 ? leaves : leaves.slice(0, end);
}

/** The lines that a receipt's body, flags and warnings take. */
function receiptLines({ leaf, checkpoint, clocksDisagree }: VerifiedReceipt): number {
  const body = leaf.record && bodyOf(leaf.record);
  const fields = body?.fields.filter((field) => body.isSet(field)) ?? [];
  const warnings = [reservationOf(leaf), clocksDisagree, checkpoint.restsOnOldKeys].filter(Boolean);
  return fields.length + flagCodes(leaf.stub.verdict).length + WARNING_LINES * warnings.length;
}

interface FrameProps {
  circumstances: Circumstances;
  admission?: Admission | undefined;
  isDense: boolean;
  children: ComponentChildren;
}

function Frame({ circumstances, admission, isDense, children }: FrameProps): JSX.Element {
  const text = useText(OFFLINE_TEXT);
  const { fileName, sha256, checkedAtMs } = circumstances;
  return (
    <article class={isDense ? "certificate dense" : "certificate"} aria-label={text.certificate}>
      <h2>
        <Icon name="seal" /> {text.certificate}
      </h2>
      {children}
      <Comparison circumstances={circumstances} admission={admission} />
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
  const lines = comparisonLines(circumstances.basis) + receiptLines(receipt);
  return (
    <Frame circumstances={circumstances} admission={receipt.admission} isDense={lines > ROOMY_LINES_MAX}>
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
  const compared = comparisonLines(props.circumstances.basis);
  const spare = SHARED_LINES - CONDITION_LINES * useConditions(answer.question).length - compared;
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
