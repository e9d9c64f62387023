// A package's certificate with its records, or why there is none.

import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";

import { directoryOf } from "../../package";
import type { Progress } from "../../package";
import { COMMON_TEXT } from "../../text/common";
import { OFFLINE_TEXT } from "../../text/offline";
import { PACKAGE_TEXT } from "../../text/package";
import { CorrectionsContext } from "../../ui/corrections";
import { SurroundingsContext } from "../../ui/inline";
import { Card } from "../../ui/layout";
import { LeafTable } from "../../ui/leaf-table";
import { useText } from "../../ui/preferences";
import { VerifiedMark } from "../../ui/steps";
import { Paged } from "../../ui/table";
import { useLoad } from "../../ui/use-load";
import { ANSWER_STEPS, RECEIPT_STEPS } from "../../verifier";
import { Refused, RefusedByError } from "../refused";
import { PackageCertificate } from "./certificate";
import { checkPackage } from "./check";
import type { Verified } from "./check";
import { PackageFailure } from "./failure";
import { useSurroundings } from "./names";
import { RecordNotes } from "./record-notes";

function Working({ progress }: { progress: Progress | undefined }): JSX.Element {
  const name = useText(PACKAGE_TEXT).phases[progress?.phase ?? "archive"];
  return (
    <div class="loading">
      <p role="status">{name}</p>
      <progress aria-label={name} value={progress?.done ?? 0} max={progress?.total ?? 1} />
    </div>
  );
}

function Valid({ verified }: { verified: Verified }): JSX.Element {
  const text = useText(OFFLINE_TEXT);
  const common = useText(COMMON_TEXT);
  const { mark } = useText(PACKAGE_TEXT);

  const of = verified.package;
  const rows = [...of.records.values()];
  const directory = useMemo(() => directoryOf(of), [of]);
  const hasReceipts = rows.length + of.nameReceipts > 0;
  const steps = new Set([...(hasReceipts ? RECEIPT_STEPS : []), ...(of.answer ? ANSWER_STEPS : [])]);

  return (
    <SurroundingsContext.Provider value={useSurroundings(of, directory)}>
      <div class="stack screen-only">
        <VerifiedMark steps={[...steps]}>
          <p>{mark}</p>
        </VerifiedMark>
        <p class="actions">
          <button type="button" class="primary" onClick={() => print()}>
            {text.print}
          </button>
        </p>
      </div>
      <CorrectionsContext.Provider value={of.corrections}>
        <PackageCertificate verified={verified} rows={rows} directory={directory} />
        {rows.length > 0 && (
          <div class="screen-only">
            <Card title={common.details}>
              <Paged items={rows}>
                {(page) => <LeafTable leaves={page} notes={(leaf) => <RecordNotes of={leaf} from={of} />} />}
              </Paged>
            </Card>
          </div>
        )}
      </CorrectionsContext.Provider>
    </SurroundingsContext.Provider>
  );
}

/** `source` is a ledger ID or a trust file. */
export function PackageResult({ zip, source }: { zip: File; source: Uint8Array | File }): JSX.Element {
  const text = useText(OFFLINE_TEXT);
  const [progress, setProgress] = useState<Progress | undefined>(undefined);
  const load = useLoad((signal) => checkPackage(zip, source, setProgress, signal));
  if (load.state === "loading") return <Working progress={progress} />;
  if (load.state === "failed") return <RefusedByError error={load.error} evidence={zip} />;
  const result = load.value;
  if (result.case === "badTrust")
    return <Refused text={text.badTrust} file={result.file} reason={result.failure.reason} />;
  if (result.case === "failed") return <PackageFailure {...result} zip={zip} />;
  return <Valid verified={result} />;
}
