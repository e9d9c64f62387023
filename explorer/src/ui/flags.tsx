import type { JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import { FLAG_TEXT } from "../text/flags";
import { flagCodes } from "../verifier";
import { useText } from "./preferences";

export function useFlagMeaning(): (code: string) => string {
  const meanings: Partial<Record<string, string>> = useText(FLAG_TEXT);
  const { unknownFlag } = useText(COMMON_TEXT);
  return (code) => meanings[code] ?? unknownFlag;
}

/** Codes, with their meanings as tooltips. */
export function FlagCodes({
  codes,
  isRaised,
}: {
  codes: readonly string[];
  isRaised?: boolean;
}): JSX.Element {
  const meaning = useFlagMeaning();
  const chip = (code: string): JSX.Element => (
    <abbr class={isRaised ? "flag raised" : "flag"} title={meaning(code)}>
      {code}
    </abbr>
  );
  return <>{codes.map((code) => [chip(code), " "])}</>;
}

/** Each raised flag with its meaning. */
export function FlagList({ verdict }: { verdict: bigint }): JSX.Element {
  const meaning = useFlagMeaning();
  return (
    <ul class="flag-list">
      {flagCodes(verdict).map((code) => (
        <li key={code}>
          <span class="flag raised">{code}</span> {meaning(code)}
        </li>
      ))}
    </ul>
  );
}
