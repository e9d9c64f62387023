import type { ComponentProps, JSX } from "preact";

import { LeafTable } from "../../ui/leaf-table";
import { useLoad } from "../../ui/use-load";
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
  const load = useLoad((signal) =>
    Promise.all(indices.map(async (index) => (await ledger.receipt(BigInt(index), signal)).leaf)),
  );
  return <Loaded load={load}>{(leaves) => <ViewedTable leaves={leaves} unproven={unproven} />}</Loaded>;
}
