import type { ComponentProps, JSX } from "preact";

import { SHELL_TEXT } from "../../text/shell";
import { LeafTable } from "../../ui/leaf-table";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import { ifDeleted } from "../data/api";
import { useLedger } from "../data/ledger";
import { Loaded } from "../loaded";
import { ViewNotes } from "./notes";
import { Viewed } from "./viewed";

/** Verified records, each with its view. */
export function ViewedTable({
  unproven,
  ...table
}: ComponentProps<typeof LeafTable> & { unproven?: boolean }): JSX.Element {
  return (
    <div class="stack">
      <Viewed leaves={table.leaves} unproven={unproven}>
        <LeafTable {...table} notes={(leaf) => <ViewNotes leaf={leaf} />} />
      </Viewed>
    </div>
  );
}

/** The same for records that are known only by their numbers. */
export function ReceiptTable({
  indices,
  unproven,
}: {
  indices: readonly number[];
  unproven: boolean;
}): JSX.Element {
  const ledger = useLedger();
  const text = useText(SHELL_TEXT);
  const load = useLoad((signal) =>
    Promise.all(indices.map((index) => ledger.receipt(BigInt(index), signal).catch(ifDeleted))),
  );

  return (
    <Loaded load={load}>
      {(receipts) => {
        const deleted = indices.filter((_, position) => !receipts[position]);
        return (
          <>
            <ViewedTable leaves={receipts.flatMap((receipt) => receipt?.leaf ?? [])} unproven={unproven} />
            {deleted.length > 0 && <p class="muted">{text.deletedRecords(deleted.join(", "))}</p>}
          </>
        );
      }}
    </Loaded>
  );
}
