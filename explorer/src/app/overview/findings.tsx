import type { JSX } from "preact";

import { OVERVIEW_TEXT } from "../../text/overview";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import { Computed } from "../computed";
import { useLedger } from "../data/ledger";
import { readFindings } from "../findings/read";
import { selectionHref } from "../findings/selection";
import { Summary } from "../findings/summary";
import { Loaded } from "../loaded";
import { BasisNotice, GapNotices } from "../reports/basis";
import { PERIOD_DAYS, readPeriods } from "../reports/periods";
import { pageHref } from "../route";

/** It reads every record of its period, so it covers only the days that the trend needs, and never polls. */
export function FindingsCard(): JSX.Element {
  const [text, { context }] = [useText(OVERVIEW_TEXT), useLedger()];
  const [first] = readPeriods(new URLSearchParams());
  const how: Record<string, string> = context.stale ? { unproven: "on" } : {};
  const scope = { since: new Date(first.ms[0]).toJSON(), ...how };
  const load = useLoad((signal) => readFindings(scope, { listed: 0 }, signal));
  return (
    <Card title={text.findings(2 * PERIOD_DAYS)} aside={<Computed />}>
      <Loaded load={load}>
        {(report) => (
          <>
            <GapNotices basis={report.basis} />
            <Summary report={report} scope={scope} />
            {!report.basis.complete && <BasisNotice basis={report.basis} />}
          </>
        )}
      </Loaded>
      <p class="actions">
        <a class="button" href={pageHref("findings", how)}>
          {text.allFindings}
        </a>
        {load.state === "ready" && load.value.reader.reads_all && (
          <a class="button" href={selectionHref({ state: "open", type: "use" }, how)}>
            {text.openByAge}
          </a>
        )}
        <a class="button" href={pageHref("inbox", how)}>
          {text.inbox}
        </a>
        <a class="button" href={pageHref("cases", { ...how, state: "overdue" })}>
          {text.overdue}
        </a>
      </p>
    </Card>
  );
}
