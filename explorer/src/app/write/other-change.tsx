import type { JSX } from "preact";

import { WRITE_TEXT } from "../../text/write";
import { Fill, Reference, Time } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Loading } from "../../ui/status";
import { useLoad } from "../../ui/use-load";
import { useLedger } from "../data/ledger";
import type { Item } from "../generated/json";
import { DraftRecord } from "./draft-record";

/** The record that came before a refused write. If its receipt cannot be verified, there is only the link. */
export function OtherChange({ leaf, items }: { leaf: number; items: readonly Item[] }): JSX.Element {
  const text = useText(WRITE_TEXT);
  const ledger = useLedger();
  const load = useLoad((signal) => ledger.receipt(BigInt(leaf), signal));

  const found = load.state === "ready" ? load.value.leaf : undefined;
  const values = {
    record: <Reference to="record" value={leaf} />,
    time: found && <Time ms={found.stub.acceptedAtMs} />,
  };

  return (
    <div class="stack other-change">
      <p>
        <Fill text={found ? text.cameFirstAt : text.cameFirst} values={values} />
      </p>
      {load.state === "loading" && <Loading />}
      {found?.record && <DraftRecord record={found.record} items={items} />}
    </div>
  );
}
