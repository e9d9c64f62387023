import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

import { readLedgerId } from "../package";
import { OFFLINE_TEXT } from "../text/offline";
import { PACKAGE_TEXT } from "../text/package";
import { Masthead, Title } from "../ui/layout";
import { useText } from "../ui/preferences";
import { toHex } from "../verifier";
import { identifyEvidence } from "./evidence";
import type { Evidence } from "./evidence";
import { FileInput } from "./file-input";
import { LedgerIdInput } from "./package/ledger-id-input";
import { PackageResult } from "./package/result";
import { RefusedByError } from "./refused";
import { CheckResult } from "./result";

interface Inputs {
  readonly evidence?: Evidence | undefined;
  /** At most one of this and `typedId` is set. */
  readonly trust?: File | undefined;
  readonly typedId: string;
  /** Counts changes of files, so that each one discards the old result at once. */
  readonly revision: number;
}

/** A browser would leave the page to show a file that is dropped on it. */
function keepPage(event: DragEvent): void {
  if (event.dataTransfer?.types.includes("Files")) event.preventDefault();
}

function Result({ evidence, trust, typedId }: Inputs): JSX.Element | null {
  if (!evidence) return null;
  const { file, isPackage, error } = evidence;
  if (error) return <RefusedByError error={error} evidence={file} />;
  if (!isPackage) return trust ? <CheckResult files={{ evidence: file, trust }} /> : null;
  if (trust) return <PackageResult zip={file} source={trust} />;
  const typed = readLedgerId(typedId);
  return typed.case === "complete" ? (
    <PackageResult key={toHex(typed.id)} zip={file} source={typed.id} />
  ) : null;
}

export function Verifier(): JSX.Element {
  const [text, packageText] = [useText(OFFLINE_TEXT), useText(PACKAGE_TEXT)];
  const [inputs, setInputs] = useState<Inputs>({ typedId: "", revision: 0 });
  const latest = useRef<File | undefined>(undefined);
  useLayoutEffect(() => {
    addEventListener("dragover", keepPage);
    addEventListener("drop", keepPage);
  }, []);
  const change = (changed: Partial<Inputs>): void =>
    setInputs((old) => ({ ...old, ...changed, revision: old.revision + 1 }));
  const takeEvidence = async (file: File | undefined, isFolder: boolean): Promise<void> => {
    latest.current = file;
    change({ evidence: undefined });
    const evidence = file && (await identifyEvidence(file, isFolder));
    if (latest.current === file) change({ evidence });
  };
  const { evidence, trust, typedId, revision } = inputs;
  return (
    <>
      <Masthead product={text.product} />
      <main id="content">
        <div class="stack screen-only">
          <Title text={text.title}>{text.lead}</Title>
          <div class="columns">
            <FileInput
              heading={text.slots.evidence}
              file={evidence?.file}
              onChange={(file, isFolder) => void takeEvidence(file, isFolder)}
            />
            <FileInput
              heading={evidence?.isPackage ? packageText.idSlot : text.slots.trust}
              file={trust}
              onChange={(file) => change({ trust: file, typedId: "" })}
            >
              {evidence?.isPackage && (
                <LedgerIdInput
                  typed={typedId}
                  onChange={(typed) => setInputs((old) => ({ ...old, trust: undefined, typedId: typed }))}
                />
              )}
            </FileInput>
          </div>
        </div>
        <Result key={revision} {...inputs} />
      </main>
    </>
  );
}
