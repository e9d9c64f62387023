// Loads the views of the records that a page shows.

import { createContext } from "preact";
import type { ComponentChildren, JSX } from "preact";

import { FINDING_TEXT } from "../../text/finding";
import { SHELL_TEXT } from "../../text/shell";
import { CorrectionsContext } from "../../ui/corrections";
import { useText } from "../../ui/preferences";
import { Loading, Notice } from "../../ui/status";
import { useLoad } from "../../ui/use-load";
import type { Leaf } from "../../verifier";
import { useLedger } from "../data/ledger";
import { AdministratorDetail } from "../loaded";
import { correctionsIn, readViews } from "./view";
import type { Views } from "./view";

/** Without a value while the views are loading, and if that failed. */
export const ViewsContext = createContext<Views | undefined>(undefined);

interface Props {
  leaves: readonly Leaf[];
  unproven?: boolean | undefined;
  children: ComponentChildren;
}

/** Shows its children at once, and adds the views when they are there. */
export function Viewed({ leaves, unproven = false, children }: Props): JSX.Element {
  const [text, { retry }, { context }] = [useText(FINDING_TEXT), useText(SHELL_TEXT), useLedger()];
  const load = useLoad((signal) => readViews(leaves, unproven || context.stale, signal), {
    key: leaves.map(({ index }) => index).join(),
  });
  const views = load.state === "ready" ? load.value : undefined;
  const isLoading = load.state !== "failed" && leaves.some(({ index }) => !views?.has(index));
  return (
    <ViewsContext.Provider value={views}>
      <CorrectionsContext.Provider value={correctionsIn(views)}>
        {load.state === "failed" && (
          <Notice tone="warning" title={text.failed}>
            <p>{text.failedDetail}</p>
            <AdministratorDetail
              text={load.error instanceof Error ? load.error.message : String(load.error)}
            />
            <button type="button" onClick={load.retry}>
              {retry}
            </button>
          </Notice>
        )}
        {children}
        {isLoading && <Loading text={text.loading} />}
      </CorrectionsContext.Provider>
    </ViewsContext.Provider>
  );
}
