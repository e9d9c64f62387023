// Lets the reader add receipts of corrections to a certificate.

import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";

import { OFFLINE_TEXT } from "../text/offline";
import { CorrectionsContext } from "../ui/corrections";
import { Fill, Quoted } from "../ui/inline";
import { useText } from "../ui/preferences";
import { Notice } from "../ui/status";
import { Reason } from "../ui/steps";
import { correctionsAmong } from "../verifier";
import type { Leaf } from "../verifier";
import { checkAdditions } from "./additions";
import type { Additions } from "./additions";
import type { Circumstances } from "./check";

interface Props {
  records: readonly Leaf[];
  circumstances: Circumstances;
  children: (additions: Additions) => ComponentChildren;
}

export function WithCorrections({ records, circumstances, children }: Props): JSX.Element {
  const text = useText(OFFLINE_TEXT);
  const none: Additions = { leaves: [], basis: circumstances.basis, restsOnOldKeys: false, rejected: [] };
  const [{ files, additions }, setAdded] = useState({ files: [] as File[], additions: none });
  const add = async (input: HTMLInputElement): Promise<void> => {
    const kept = files.filter((file) => !additions.rejected.some((each) => each.file === file));
    const all = [...kept, ...Array.from(input.files ?? [])];
    input.value = "";
    setAdded({ files: all, additions: await checkAdditions(all, records, circumstances) });
  };
  return (
    <CorrectionsContext.Provider value={correctionsAmong([...records, ...additions.leaves])}>
      <div class="stack screen-only">
        <p class="actions">
          <button type="button" class="primary" onClick={() => print()}>
            {text.print}
          </button>
          <label class="button chooser">
            <input type="file" multiple onChange={(event) => void add(event.currentTarget)} />
            {text.addCorrections}
          </label>
        </p>
        {additions.rejected.map(({ file, reason }) => (
          <Notice tone="bad" title={text.refused}>
            <p>
              <Fill
                text={reason ? text.badCorrection : text.notCorrection}
                values={{ name: <Quoted text={file.name} /> }}
              />
            </p>
            {reason && <Reason text={reason} />}
          </Notice>
        ))}
      </div>
      {children(additions)}
    </CorrectionsContext.Provider>
  );
}
