// What a report rests on, and what it cannot show.

import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { CSV_TEXT } from "../../text/csv";
import { EFFECTIVENESS_TEXT } from "../../text/effectiveness";
import { REPORT_TEXT } from "../../text/report";
import { AnyTime, Period } from "../../ui/inline";
import { Fact } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { duration, formatTime } from "../../ui/time";
import { useIsLimited } from "../data/directory";
import type { Scope } from "../findings/read";
import type { Basis } from "../generated/json";
import { readPeriod } from "../search/values";

export function PeriodFact({ scope }: { scope: Scope }): JSX.Element {
  const { sinceMs = 0, untilMs = 0 } = readPeriod(new URLSearchParams(scope));
  return (
    <Fact name={useText(COMMON_TEXT).askedPeriod}>
      {sinceMs || untilMs ? <Period fromMs={BigInt(sinceMs)} toMs={BigInt(untilMs)} /> : <AnyTime />}
    </Fact>
  );
}

interface Gaps {
  basis: Basis;
  cannotTell?: number;
}

/** Shown before the results, because they change how to read them. */
export function GapNotices({ basis, cannotTell }: Gaps): JSX.Element {
  return (
    <>
      <LagNotice basis={basis} />
      <ExpiredNotice basis={basis} />
      <WithheldNotice basis={basis} cannotTell={cannotTell} />
    </>
  );
}

export function LagNotice({ basis: { store: lag } }: { basis: Basis }): JSX.Element | null {
  const text = useText(REPORT_TEXT);
  const { units } = useText(EFFECTIVENESS_TEXT);
  if (!lag || lag.current) return null;

  const own = lag.own_records_behind;

  return (
    <Notice tone={own > 0 ? "warning" : "plain"} title={text.age(duration(lag.age_ms, units))}>
      <p>
        {text.behind(lag.records_behind)} {own > 0 && <b>{text.recorded(own)}</b>} {text.reload}
      </p>
    </Notice>
  );
}

export function ExpiredNotice({
  basis: { expired_before_ms: floorMs },
}: {
  basis: Basis;
}): JSX.Element | null {
  const text = useText(REPORT_TEXT);
  if (floorMs === undefined) return null;

  return (
    <Notice tone="warning" title={text.expired}>
      <p>{text.expiredBefore(formatTime(floorMs))}</p>
    </Notice>
  );
}

export function WithheldNotice({ basis, cannotTell = 0 }: Gaps): JSX.Element | null {
  const text = useText(REPORT_TEXT);
  if (basis.withheld === 0 && cannotTell === 0) return null;
  return (
    <p class="muted caveat">
      {text.withheld(basis.withheld)} {cannotTell > 0 && text.cannotTell(cannotTell)}
    </p>
  );
}

export function BasisNotice({ basis, dependent = 0 }: { basis: Basis; dependent?: number }): JSX.Element {
  const text = useText(REPORT_TEXT);
  if (!basis.complete) return <Notice tone="unproven" title={text.incomplete} />;

  return (
    <p class="muted caveat">
      {text.basis(basis.records)} {text.complete} {dependent > 0 && text.dependent(dependent)}
    </p>
  );
}

/**
 * The notes that end a CSV file of a report with this basis. An ordinary bureau's file is about its own records, so
 * it lacks nothing for the other bureaus' records that are withheld from it.
 */
export function useGaps(): (basis: Basis) => string[] {
  const [text, csv] = [useText(REPORT_TEXT), useText(CSV_TEXT)];
  const isLimited = useIsLimited();
  return ({ complete, withheld, store, expired_before_ms: floorMs }) =>
    [
      ...(complete ? [] : [text.incomplete]),
      ...(withheld > 0 && !isLimited ? [text.withheld(withheld)] : []),
      ...(floorMs === undefined ? [] : [text.expiredBefore(formatTime(floorMs))]),
      ...(store?.current === false ? [text.behind(store.records_behind)] : []),
    ].map((why) => csv.incomplete + why);
}
