// The dates by which a reader can judge the use of a licence or a grant, as `report/licence.rs` in
// `muniment-evidence` prints them. A record's sentence has those of a suspension and of a later change.

import type { JSX } from "preact";

import type { Period as StatedPeriod } from "../gen/muniment/v1/record_pb";
import { OFFLINE_TEXT } from "../text/offline";
import { Fill, Time } from "../ui/inline";
import { useText } from "../ui/preferences";
import type { Leaf } from "../verifier";

export function validityOf({ record }: Leaf): StatedPeriod | undefined {
  switch (record?.body.case) {
    case "licenceIssued":
    case "licenceChanged":
    case "authorisationGranted":
      return record.body.value.valid;
    case "authorisationAmended":
      return record.body.value.terms?.valid;
    default:
      return undefined;
  }
}

export function Validity({ leaf }: { leaf: Leaf }): JSX.Element | null {
  const text = useText(OFFLINE_TEXT);
  const valid = validityOf(leaf);
  if (!valid) return null;

  const values = { from: <Time ms={valid.fromMs} />, to: <Time ms={valid.toMs} /> };
  return (
    <p class="sentence">
      <Fill text={valid.toMs === 0n ? text.validWithoutEnd : text.valid} values={values} />
    </p>
  );
}
