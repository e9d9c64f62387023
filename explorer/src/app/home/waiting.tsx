// What waits for the bureau, counted by kind.

import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { HOME_TEXT } from "../../text/home";
import { useBureauName } from "../../ui/inline";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Status } from "../../ui/status";
import { localDate } from "../../ui/time";
import { useLedger } from "../data/ledger";
import type { Awaiting } from "../generated/json";
import { changedGrants, grantsAtRisk } from "../inbox/news";
import { Unready } from "../inbox/unready";
import { partsOf, useWork, valueOf } from "../inbox/work";
import type { Work } from "../inbox/work";
import { usePending, usePendingLines } from "../pending/list";
import { pageHref } from "../route";

const SOURCES_SHOWN = 2;

interface Line {
  readonly what: string;
  /** The earliest due day. */
  readonly due?: string | undefined;
  readonly overdue?: number;
  readonly note?: string;
}

/** Findings are added up only for each source, so that one bureau's claims stay apart from another's. */
function useSources(own: number): (awaiting: readonly Awaiting[]) => string {
  const text = useText(HOME_TEXT);
  const { separator } = useText(COMMON_TEXT);
  const bureauName = useBureauName();

  return (awaiting) => {
    const counts = new Map<number, number>();
    for (const { claimant, count } of awaiting) {
      const source = claimant ?? own;
      counts.set(source, (counts.get(source) ?? 0) + count);
    }

    const sources = [...counts].map(([claimant, count]) =>
      claimant === own ? text.inOwnRecords(count) : text.inRecordsOf(count, bureauName(claimant)),
    );
    const others = sources.splice(SOURCES_SHOWN);
    return [...sources, ...(others.length > 0 ? [text.moreSources(others.length)] : [])].join(separator);
  };
}

function useLines(work: Work, bureau: number): Line[] {
  const text = useText(HOME_TEXT);
  const sources = useSources(bureau);

  const { tasks = [], changes = [], risks = [], refusals = [] } = valueOf(work.agenda) ?? {};
  const { toAnswer = [], toDecide = [] } = valueOf(work.cases) ?? {};
  const { awaiting = [], findings = [] } = valueOf(work.inbox) ?? {};

  const duties = (["application", "objection", "recall"] as const).map((kind) => {
    const ofKind = tasks.filter((task) => task.kind === kind);
    const overdue = ofKind.filter(({ state }) => state === "overdue").length;
    return (
      ofKind.length > 0 && {
        what: text.duties[kind](ofKind.length),
        due: ofKind[0]?.due_day ?? undefined,
        overdue,
      }
    );
  });

  const answerByMs = toAnswer.flatMap(({ answer_by_ms }) => answer_by_ms ?? []);
  const decidable = toDecide.filter(({ state }) => state !== "open");

  const lines = [
    toAnswer.length > 0 && {
      what: text.casesToAnswer(toAnswer.length),
      due: localDate(Math.min(...answerByMs) - 1),
      overdue: toAnswer.filter(({ state }) => state === "overdue").length,
    },
    ...duties,
    decidable.length > 0 && { what: text.casesToDecide(decidable.length) },
    awaiting.length > 0 && { what: text.findingsToAnswer, note: sources(awaiting) },
    findings.some(({ returns_to }) => returns_to === bureau) && { what: text.changedFindings },
    risks.length > 0 && { what: text.grantsAtRisk(grantsAtRisk(risks).length) },
    refusals.length > 0 && { what: text.refusals(refusals.length), note: text.forInformation },
    changes.length > 0 && {
      what: text.changedGrants(changedGrants(changes).length),
      note: text.forInformation,
    },
  ];
  return lines.filter((line) => line !== false);
}

export function WaitingCard({ bureau }: { bureau: number }): JSX.Element {
  const text = useText(HOME_TEXT);
  const { stale } = useLedger().context;
  const work = useWork(bureau, stale ? { unproven: "on" } : {}, 1);
  const pending = usePending();
  const lines = [...usePendingLines(pending), ...useLines(work, bureau)];

  const loads = [...partsOf(work), pending];
  const isReady = loads.every(({ state }) => state === "ready");
  const line = ({ what, due, overdue = 0, note }: Line): JSX.Element => (
    <li key={what}>
      <b>{what}</b>
      {overdue > 0 ? (
        <Status tone="bad">{text.overdue(overdue)}</Status>
      ) : (
        <span class="muted">{due ? text.due(due) : note}</span>
      )}
    </li>
  );

  return (
    <Card title={text.waiting} aside={<a href={pageHref("inbox")}>{text.toInbox}</a>}>
      {lines.length > 0 && <ul class="waits">{lines.map(line)}</ul>}
      {lines.length === 0 && isReady && <p class="empty">{text.nothingWaits}</p>}
      <Unready loads={loads} />
    </Card>
  );
}
