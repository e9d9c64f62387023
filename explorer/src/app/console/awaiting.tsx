import type { JSX } from "preact";

import { CONSOLE_TEXT } from "../../text/console";
import { FINDING_TEXT } from "../../text/finding";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Status } from "../../ui/status";
import { useLoad } from "../../ui/use-load";
import { needsAnswer, readCases } from "../cases/case";
import { Computed } from "../computed";
import { useLedger } from "../data/ledger";
import { readInbox } from "../inbox/inbox";
import { useSource } from "../inbox/source";
import { Loaded } from "../loaded";
import { PERIOD_DAYS, readPeriods } from "../reports/periods";
import { pageHref } from "../route";

/** Leads a responder from the overview to the inbox. Like the overview's findings, it reads only recent days. */
export function AwaitingSummary({ bureau }: { bureau: number }): JSX.Element {
  const [text, { topics }, source] = [useText(CONSOLE_TEXT), useText(FINDING_TEXT), useSource()];
  const { stale } = useLedger().context;
  const how: Record<string, string> = stale ? { unproven: "on" } : {};
  const load = useLoad(async (signal) => {
    const [first] = readPeriods(new URLSearchParams());
    const [{ awaiting, findings }, { cases }] = await Promise.all([
      readInbox(bureau, { since: new Date(first.ms[0]).toJSON(), ...how }, 1, signal),
      readCases(bureau, stale, signal),
    ]);
    const hasChanged = findings.some(({ returns_to }) => returns_to === bureau);
    return { awaiting, hasChanged, cases: cases.filter(needsAnswer).length };
  });
  return (
    <Card title={text.awaiting} aside={<Computed />}>
      <Loaded load={load}>
        {({ awaiting, hasChanged, cases }) => (
          <div class="lines">
            {cases > 0 && <Status tone="warning">{text.awaitingCases(cases)}</Status>}
            {hasChanged && <Status tone="warning">{text.awaitingChanged}</Status>}
            {awaiting.map((row) => (
              <Status tone="warning">{text.awaitingRow(topics[row.type], source(row), row.count)}</Status>
            ))}
            {cases + awaiting.length === 0 && !hasChanged && <p>{text.noneAwaiting}</p>}
          </div>
        )}
      </Loaded>
      <p class="actions">
        <a class="button primary" href={pageHref("inbox", how)}>
          {text.toInbox}
        </a>
        <span class="muted">{text.awaitingPeriod(2 * PERIOD_DAYS)}</span>
      </p>
    </Card>
  );
}
