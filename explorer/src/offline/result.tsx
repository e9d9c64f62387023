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
import { Loading, Notice } from "../ui/status";
import { FailedVerification, Reason, Steps } from "../ui/steps";
import { Paged } from "../ui/table";
import { useLoad } from "../ui/use-load";
import { ANSWER_STEPS, codeIn, RECEIPT_STEPS } from "../verifier";
import type { Basis, Step } from "../verifier";
import { AnswerCertificate, ReceiptCertificate } from "./certificate";
import { check, FileError, MIB } from "./check";
import type { Slot } from "./check";

interface RefusedProps {
  text: string;
  file: File;
  bytesMax?: number;
  reason?: string;
}

function Refused({ text, file, bytesMax = 0, reason }: RefusedProps): JSX.Element {
  const { refused, notCertificate } = useText(OFFLINE_TEXT);
  return (
    <Notice tone="bad" title={refused}>
      <p>
        <Fill text={text} values={{ name: <Quoted text={file.name} />, limit: bytesMax / MIB }} />
      </p>
      {reason && <Reason text={reason} />}
      <p>{notCertificate}</p>
    </Notice>
  );
}

interface ValidProps {
  basis: Basis;
  steps: readonly Step[];
  certificate: JSX.Element;
  /** Everything that the certificate may shorten. */
  children: ComponentChildren;
}

function Valid({ basis, steps, certificate, children }: ValidProps): JSX.Element {
  const [text, common] = [useText(OFFLINE_TEXT), useText(COMMON_TEXT)];
  return (
    <SurroundingsContext.Provider value={{ bureauCode: (bureau) => codeIn(basis, bureau) }}>
      <p class="actions screen-only">
        <button type="button" class="primary" onClick={() => print()}>
          {text.print}
        </button>
      </p>
      {certificate}
      <div class="stack screen-only">
        {children && <Card title={common.details}>{children}</Card>}
        <Card title={common.steps}>
          <Steps steps={steps} />
        </Card>
      </div>
    </SurroundingsContext.Provider>
  );
}

export function CheckResult({ files }: { files: Record<Slot, File> }): JSX.Element {
  const text = useText(OFFLINE_TEXT);
  const load = useLoad((signal) => check(files, signal));
  if (load.state === "loading") return <Loading text={text.checking} />;
  if (load.state === "failed") {
    const { error } = load;
    if (!(error instanceof FileError)) {
      return <Refused text={text.refusals.unreadable} file={files.evidence} reason={String(error)} />;
    }
    return <Refused text={text.refusals[error.refusal]} file={error.file} bytesMax={error.bytesMax} />;
  }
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
      const certificate = <ReceiptCertificate {...result} />;
      return (
        <Valid basis={result.circumstances.basis} steps={RECEIPT_STEPS} certificate={certificate}>
          {leaf.record && <RecordFields record={leaf.record} />}
        </Valid>
      );
    }
    case "answer": {
      const { answer, leaves } = result.answer;
      const certificate = <AnswerCertificate {...result} />;
      return (
        <Valid basis={result.circumstances.basis} steps={ANSWER_STEPS} certificate={certificate}>
          <QuestionFacts question={answer.question} />
          {leaves.length > 0 && <Paged items={leaves}>{(page) => <LeafTable leaves={page} />}</Paged>}
        </Valid>
      );
    }
  }
}
