import type { JSX } from "preact";

import type { Package } from "../../package";
import { speaksFor, thirdParty } from "../../package/third-party";
import { COMMON_TEXT } from "../../text/common";
import { PACKAGE_TEXT } from "../../text/package";
import { useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import type { Leaf } from "../../verifier";

/** Keeps a reader from taking a third party's report for that of the bureau which it names. */
export function ThirdPartyNote({ of, from }: { of: Leaf; from: Package }): JSX.Element | null {
  const text = useText(PACKAGE_TEXT);
  const { separator } = useText(COMMON_TEXT);
  const bureauName = useBureauName();

  const found = thirdParty(of.stub.submitter, speaksFor(of), from.official);
  if (!found) return null;

  return (
    <p>
      <b>{text.thirdParty(found.owners.map(bureauName).join(separator))}</b>
      {found.restsOnLists && text.byLists}
      {from.corrections(of).length > 0 && text.beforeCorrections}
    </p>
  );
}
