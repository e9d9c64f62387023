// A certificate with the details behind it, or why there is none.

import type { ComponentChildren, JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import { OFFLINE_TEXT } from "../text/offline";
import { QuestionFacts } from "../ui/answer";
import { RecordFields } from "../ui/fields";
import { Fill, Quoted, SurroundingsContext } from "../ui/inline";
import { Card } from "../ui/layout";
import { LeafTable } from "../ui/leaf-table";
import { useText } from "../ui/preferences";
import { Loading } from "../ui/status";
import { FailedVerification, VerifiedMark } from "../ui/steps";
import { Paged } from "../ui/table";
import { useLoad } from "../ui/use-load";
import { ANSWER_STEPS, codeIn, RECEIPT_STEPS } from "../verifier";
import type { Leaf, Step } from "../verifier";
import type { Additions } from "./additions";
import { AnswerCertificate } from "./answer-certificate";
import { ReceiptCertificate } from "./certificate";
import { check } from "./check";
import type { Circumstances, Slot } from "./check";
import { WithCorrections } from "./corrections";
import { Refused, RefusedByError } from "./refused";

interface ValidProps {
  records: readonly Leaf[];
  circumstances: Circumstances;
  steps: readonly Step[];
  certificate: (additions: Additions) => JSX.Element;
  /** Everything that the certificate may shorten. */
  children: ComponentChildren;
}

function Valid({ records, circumstances, steps, certificate, children }: ValidProps): JSX.Element {
  const common = useText(COMMON_TEXT);
  return (
    <SurroundingsContext.Provider value={{ bureauCode: (bureau) => codeIn(circumstances.basis, bureau) }}>
      <div class="screen-only">
        <VerifiedMark steps={steps} />
      </div>
      <WithCorrections records={records} circumstances={circumstances}>
        {(additions) => (
          <>
            {certificate(additions)}
            {children && (
              <div class="screen-only">
                <Card title={common.details}>{children}</Card>
              </div>
            )}
          </>
        )}
      </WithCorrections>
    </SurroundingsContext.Provider>
  );
}

export function CheckResult({ files }: { files: Record<Slot, File> }): JSX.Element {
  const text = useText(OFFLINE_TEXT);
  const load = useLoad((signal) => check(files, signal));
  if (load.state === "loading") return <Loading text={text.checking} />;
  if (load.state === "failed") return <RefusedByError error={load.error} evidence={files.evidence} />;
  const result = load.value;
  switch (result.case) {
    case "badTrust":
      return <Refused text={text.badTrust} file={files.trust} reason={result.failure.reason} />;
    case "failed":
      return (
        <FailedVerification failure={result.failure} steps={result.steps}>
          <p>
            <Fill text={text.failedFile} values={{ name: <Quoted text={files.evidence.name} /> }} />{" "}
            {text.notCertificate}
          </p>
          <p>
            <Fill text={text.failedTrust} values={{ sha256: <code>{result.trustSha256}</code> }} />
          </p>
        </FailedVerification>
      );
    case "receipt": {
      const { leaf } = result.receipt;
      const certificate = (additions: Additions): JSX.Element => (
        <ReceiptCertificate {...result} additions={additions} />
      );
      return (
        <Valid
          records={[leaf]}
          circumstances={result.circumstances}
          steps={RECEIPT_STEPS}
          certificate={certificate}
        >
          {leaf.record && <RecordFields leaf={leaf} />}
        </Valid>
      );
    }
    case "answer": {
      const { answer, leaves } = result.answer;
      const certificate = (additions: Additions): JSX.Element => (
        <AnswerCertificate {...result} additions={additions} />
      );
      return (
        <Valid
          records={leaves}
          circumstances={result.circumstances}
          steps={ANSWER_STEPS}
          certificate={certificate}
        >
          <QuestionFacts question={answer.question} />
          {leaves.length > 0 && <Paged items={leaves}>{(page) => <LeafTable leaves={page} />}</Paged>}
        </Valid>
      );
    }
  }
}
