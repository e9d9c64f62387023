// A member's counts. They carry no proof.

import type { JSX } from "preact";

import type { FlagCount, GetStatisticsResponse } from "../../gen/muniment/v1/read_pb";
import { LEDGER_TEXT } from "../../text/ledger";
import { grouped } from "../../text/table";
import { useFlagMeaning } from "../../ui/flags";
import { Card, Figure } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { FLAGS } from "../../verifier";
import { pageHref } from "../route";

/** Less frequent flags are behind a disclosure. */
const TOP_FLAGS = 5;

export function Activity({ statistics }: { statistics: GetStatisticsResponse }): JSX.Element {
  const text = useText(LEDGER_TEXT);
  const { byKind, bySubmitter, flagged } = statistics;

  return (
    <>
      <div class="figures">
        <Figure name={text.records}>{grouped(byKind.reduce((sum, { count }) => sum + count, 0n))}</Figure>
        <Figure name={text.flagged}>{grouped(flagged)}</Figure>
        <Figure name={text.submitters}>
          {bySubmitter.filter(({ submitter }) => submitter !== 0).length}
        </Figure>
      </div>
      <p class="muted">{text.flagsAreNoMisuse}</p>
    </>
  );
}

function FlagLinks({ counts }: { counts: readonly FlagCount[] }): JSX.Element {
  const meaning = useFlagMeaning();
  const item = ({ flag, count }: FlagCount): JSX.Element => {
    // The enumeration counts bits from 1.
    const code = FLAGS.find(({ bit }) => bit === flag - 1)?.code;
    return (
      <li key={flag}>
        <a href={pageHref("search", { flag: code ?? "any" })}>
          <span class="flag raised">{code ?? "?"}</span> <span>{meaning(code ?? "")}</span>{" "}
          <b>{grouped(count)}</b>
        </a>
      </li>
    );
  };
  return <ul class="flag-counts">{counts.map(item)}</ul>;
}

export function FlagCounts({ counts }: { counts: readonly FlagCount[] }): JSX.Element {
  const text = useText(LEDGER_TEXT);
  const sorted = [...counts].sort((one, other) => Number(other.count - one.count));
  return (
    <Card title={text.byFlag}>
      <FlagLinks counts={sorted.slice(0, TOP_FLAGS)} />
      {sorted.length > TOP_FLAGS && (
        <details>
          <summary>{text.otherFlags(sorted.length - TOP_FLAGS)}</summary>
          <FlagLinks counts={sorted.slice(TOP_FLAGS)} />
        </details>
      )}
    </Card>
  );
}
