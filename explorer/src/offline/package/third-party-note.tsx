import type { JSX } from "preact";

import type { Package } from "../../package";
import { thirdParty } from "../../package/third-party";
import { COMMON_TEXT } from "../../text/common";
import { PACKAGE_TEXT } from "../../text/package";
import { useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";

/** Keeps a reader from taking a third party's report for that of the bureau which it names. */
export function ThirdPartyNote({ index, from }: { index: bigint; from: Package }): JSX.Element | null {
  const text = useText(PACKAGE_TEXT);
  const { separator } = useText(COMMON_TEXT);
  const bureauName = useBureauName();

  const row = from.records.get(index);
  const found = row && thirdParty(row.stub.submitter, row.speaksFor, from.official);
  if (!found) return null;

  return (
    <p>
      <b>{text.thirdParty(found.owners.map(bureauName).join(separator))}</b>
      {found.restsOnLists && text.byLists}
      {row.correctedBy.length > 0 && text.beforeCorrections}
    </p>
  );
}
