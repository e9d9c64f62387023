import type { JSX } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";

import { OFFLINE_TEXT } from "../text/offline";
import { Masthead, Title } from "../ui/layout";
import { useText } from "../ui/preferences";
import type { Slot } from "./check";
import { FileInput } from "./file-input";
import { CheckResult } from "./result";

interface Inputs extends Partial<Record<Slot, File>> {
  /** Counts changes, so that each one discards the old result at once. */
  readonly revision: number;
}

/** A browser would leave the page to show a file that is dropped on it. */
function keepPage(event: DragEvent): void {
  if (event.dataTransfer?.types.includes("Files")) event.preventDefault();
}

export function Verifier(): JSX.Element {
  const text = useText(OFFLINE_TEXT);
  const [inputs, setInputs] = useState<Inputs>({ revision: 0 });
  useLayoutEffect(() => {
    addEventListener("dragover", keepPage);
    addEventListener("drop", keepPage);
  }, []);
  const { evidence, trust, revision } = inputs;
  const input = (slot: Slot): JSX.Element => (
    <FileInput
      slot={slot}
      file={inputs[slot]}
      onChange={(file) => setInputs((old) => ({ ...old, [slot]: file, revision: old.revision + 1 }))}
    />
  );
  return (
    <>
      <Masthead product={text.product} />
      <main id="content">
        <div class="stack screen-only">
          <Title text={text.title}>{text.lead}</Title>
          <div class="columns">
            {input("evidence")}
            {input("trust")}
          </div>
        </div>
        {evidence && trust && <CheckResult key={revision} files={{ evidence, trust }} />}
      </main>
    </>
  );
}
