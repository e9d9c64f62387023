// The certificate. Each of its parts has a bounded number of lines, so that it prints on one A4 page.
// Only the keys of over 16 members may need a second one.

import type { ComponentChildren, JSX } from "preact";
import { useContext } from "preact/hooks";

import { COMMON_TEXT } from "../text/common";
import { OFFLINE_TEXT } from "../text/offline";
import { CorrectionNotes } from "../ui/correction-notes";
import { CorrectionsContext, useCorrections } from "../ui/corrections";
import { bodyOf, BodyRows } from "../ui/fields";
import { Icon } from "../ui/icon";
import { Quoted, Time } from "../ui/inline";
import { Fact, Facts } from "../ui/layout";
import { useText } from "../ui/preferences";
import { ReceiptFacts, Reservations, Verdict } from "../ui/receipt";
import { Sentence } from "../ui/sentence";
import { Notice } from "../ui/status";
import { flagCodes, reservationOf } from "../verifier";
import type { Admission, Leaf, VerifiedReceipt } from "../verifier";
import type { Additions } from "./additions";
import type { Circumstances } from "./check";
import { Comparison, comparisonLines } from "./comparison";

/** With more lines of comparison, body, flags and warnings than this, a receipt is printed smaller. */
const ROOMY_LINES_MAX = 18;
const WARNING_LINES = 3;
const CORRECTION_LINES = 2;

/** The lines that a receipt's body, flags and warnings take. */
function receiptLines({ leaf, checkpoint, clocksDisagree }: VerifiedReceipt): number {
  const body = leaf.record && bodyOf(leaf.record);
  const fields = body?.fields.filter((field) => body.isSet(field)) ?? [];
  const warnings = [reservationOf(leaf), clocksDisagree, checkpoint.restsOnOldKeys].filter(Boolean);
  return fields.length + flagCodes(leaf.stub.verdict).length + WARNING_LINES * warnings.length;
}

/** Says which corrections the certificate has. No evidence file proves that there are no others. */
export function Coverage({
  records,
  additions,
}: {
  records: readonly Leaf[];
  additions: Additions;
}): JSX.Element {
  const [text, common, corrections] = [
    useText(OFFLINE_TEXT),
    useText(COMMON_TEXT),
    useContext(CorrectionsContext),
  ];
  const corrected = records.filter((record) => corrections(record).length > 0).length;
  return (
    <p>
      {corrected > 0 ? text.someCorrections(corrected) : text.noCorrections}{" "}
      {additions.restsOnOldKeys && <b>{common.oldKeys}</b>}
    </p>
  );
}

interface FrameProps {
  circumstances: Circumstances;
  additions: Additions;
  admission?: Admission | undefined;
  isDense: boolean;
  children: ComponentChildren;
}

export function Frame({ circumstances, additions, admission, isDense, children }: FrameProps): JSX.Element {
  const text = useText(OFFLINE_TEXT);
  const { fileName, sha256, checkedAtMs } = circumstances;
  return (
    <article class={isDense ? "certificate dense" : "certificate"} aria-label={text.certificate}>
      <h2>
        <Icon name="seal" /> {text.certificate}
      </h2>
      {children}
      <Comparison circumstances={{ ...circumstances, basis: additions.basis }} admission={admission} />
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
  additions: Additions;
}): JSX.Element {
  const [text, common] = [useText(OFFLINE_TEXT), useText(COMMON_TEXT)];
  const { receipt, circumstances, additions } = props;
  const { leaf } = receipt;
  const lines =
    comparisonLines(additions.basis) + receiptLines(receipt) + CORRECTION_LINES * useCorrections(leaf).length;
  return (
    <Frame
      circumstances={circumstances}
      additions={additions}
      admission={receipt.admission}
      isDense={lines > ROOMY_LINES_MAX}
    >
      <Notice tone="good" title={text.receiptValid}>
        <p>{text.receiptMeaning}</p>
      </Notice>
      <Reservations receipt={receipt} />
      <h3>{common.recordNumber(leaf.index)}</h3>
      <p class="statement">
        <Sentence leaf={leaf} />
      </p>
      <CorrectionNotes leaf={leaf} />
      <Coverage records={[leaf]} additions={additions} />
      <ReceiptFacts receipt={receipt} />
      <div class="body print-only">
        <Facts>
          <BodyRows leaf={leaf} />
        </Facts>
      </div>
      <h3>{common.flags}</h3>
      <Verdict receipt={receipt} />
    </Frame>
  );
}
