// Why a package gets no certificate.

import type { JSX } from "preact";

import { isRosterPath } from "../../package";
import type { Fault } from "../../package";
import { COMMON_TEXT } from "../../text/common";
import { OFFLINE_TEXT } from "../../text/offline";
import { PACKAGE_TEXT } from "../../text/package";
import { PROBLEM_TEXT } from "../../text/package-problems";
import { OUTCOME_TEXT, STEP_TEXT } from "../../text/verification";
import { Fill, Quoted } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { Reason } from "../../ui/steps";
import { FileName } from "./file-name";

interface Props {
  fault: Fault;
  zip: File;
  trustSha256: string | undefined;
}

function useExplanation({ problem, file }: Fault): string {
  const [text, common] = [useText(PACKAGE_TEXT), useText(COMMON_TEXT)];
  const [problems, steps] = [useText(PROBLEM_TEXT), useText(STEP_TEXT)];
  if (typeof problem === "string") return problems[problem];
  if (!isRosterPath(file)) return common.notConfirmed + steps[problem.step][1];
  return problem.outcome === "undecidable" ? text.laterRoster : text.badRoster;
}

export function PackageFailure({ fault, zip, trustSha256 }: Props): JSX.Element {
  const [text, offline] = [useText(PACKAGE_TEXT), useText(OFFLINE_TEXT)];
  const { problem, outcome, file, detail } = fault;
  const [title, remedy] = useText(OUTCOME_TEXT)[outcome];
  const explanation = useExplanation(fault);
  // The texts of the package's own undecidable problems have their remedies.
  const hasRemedy = typeof problem === "string" && outcome === "undecidable";
  return (
    <Notice tone="bad" title={title}>
      {file !== undefined && problem !== "otherLedger" && (
        <p>
          <Fill text={text.failedEntry} values={{ name: <FileName name={file} /> }} />
        </p>
      )}
      <p>{explanation}</p>
      {detail && <Reason text={detail} />}
      {!hasRemedy && <p>{remedy}</p>}
      <p>
        <Fill text={text.failedZip} values={{ name: <Quoted text={zip.name} /> }} /> {offline.notCertificate}
      </p>
      {trustSha256 && (
        <p>
          <Fill text={offline.failedTrust} values={{ sha256: <code>{trustSha256}</code> }} />
        </p>
      )}
    </Notice>
  );
}
