import type { JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import { OFFLINE_TEXT } from "../text/offline";
import { grouped } from "../text/table";
import { useFlagMeaning } from "../ui/flags";
import { useText } from "../ui/preferences";
import { flagCodes } from "../verifier";
import type { Leaf } from "../verifier";

type Stubbed = Pick<Leaf, "stub">;

export const isFlagged = ({ stub }: Stubbed): boolean => stub.verdict !== 0n;

export function flagCounts(leaves: readonly Stubbed[]): [string, number][] {
  const counts = new Map<string, number>();
  for (const code of leaves.flatMap(({ stub }) => flagCodes(stub.verdict)))
    counts.set(code, (counts.get(code) ?? 0) + 1);
  return [...counts].sort(([one], [other]) => one.localeCompare(other));
}

/** Each raised flag, with its meaning and its count. */
export function FlagSummary({ leaves }: { leaves: readonly Stubbed[] }): JSX.Element {
  const [text, common, meaning] = [useText(OFFLINE_TEXT), useText(COMMON_TEXT), useFlagMeaning()];
  const counts = flagCounts(leaves);
  if (counts.length === 0) return <p>{common.noFlags}</p>;
  return (
    <>
      <p>{text.flagged(leaves.filter(isFlagged).length, leaves.length)}</p>
      <ul class="flag-list">
        {counts.map(([code, count]) => (
          <li key={code}>
            <span class="flag raised">{code}</span> {meaning(code)} · <b>{grouped(count)}</b>
          </li>
        ))}
      </ul>
    </>
  );
}
