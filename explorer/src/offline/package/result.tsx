// A package's certificate with its records, or why there is none.

import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";

import { directoryOf } from "../../package";
import type { Package, Progress, Row } from "../../package";
import { COMMON_TEXT } from "../../text/common";
import { OFFLINE_TEXT } from "../../text/offline";
import { PACKAGE_TEXT } from "../../text/package";
import { CorrectionsContext } from "../../ui/corrections";
import { SurroundingsContext } from "../../ui/inline";
import { Card } from "../../ui/layout";
import { LeafTable } from "../../ui/leaf-table";
import { useText } from "../../ui/preferences";
import { Loading } from "../../ui/status";
import { Reason, VerifiedMark } from "../../ui/steps";
import { Paged } from "../../ui/table";
import { useLoad } from "../../ui/use-load";
import { ANSWER_STEPS, correctionsAmong, RECEIPT_STEPS } from "../../verifier";
import type { Leaf } from "../../verifier";
import { Refused, RefusedByError } from "../refused";
import { PackageCertificate } from "./certificate";
import { checkPackage } from "./check";
import type { Verified } from "./check";
import { PackageFailure } from "./failure";
import { FollowUpNotes } from "./follow-up-notes";
import { useSurroundings } from "./names";
import { ThirdPartyNote } from "./third-party-note";

function Working({ progress }: { progress: Progress | undefined }): JSX.Element {
  const name = useText(PACKAGE_TEXT).phases[progress?.phase ?? "archive"];
  return (
    <div class="loading">
      <p role="status">{name}</p>
      <progress aria-label={name} value={progress?.done ?? 0} max={progress?.total ?? 1} />
    </div>
  );
}

/** What some records say, with their corrections, replies and cases. */
function RecordPage({ from, rows }: { from: Package; rows: readonly Row[] }): JSX.Element {
  const load = useLoad(async () => {
    const leaves: Leaf[] = [];
    const indices = new Set([
      ...rows.map(({ index }) => index),
      ...rows.flatMap((row) => [...row.retries, ...from.followUps.of(row)]),
    ]);
    // The loop also visits what it adds, and so reaches the corrections of corrections.
    for (const index of indices) {
      leaves.push(await from.leaf(index));
      for (const correction of from.records.get(index)?.correctedBy ?? []) indices.add(correction);
    }
    return leaves;
  });
  if (load.state === "loading") return <Loading />;
  if (load.state === "failed") return <Reason text={String(load.error)} />;
  return (
    <CorrectionsContext.Provider value={correctionsAmong(load.value)}>
      <LeafTable
        leaves={load.value.slice(0, rows.length)}
        notes={(leaf) => (
          <>
            <ThirdPartyNote index={leaf.index} from={from} />
            <FollowUpNotes of={leaf} from={from} among={load.value} />
          </>
        )}
      />
    </CorrectionsContext.Provider>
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
      <PackageCertificate verified={verified} rows={rows} directory={directory} />
      {rows.length > 0 && (
        <div class="screen-only">
          <Card title={common.details}>
            <Paged items={rows}>
              {(page) => <RecordPage key={String(page[0]?.index)} from={of} rows={page} />}
            </Paged>
          </Card>
        </div>
      )}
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
