// The letter that tells a person who used their data and licences. It has no links, because it is for paper.

import type { JSX } from "preact";

import { PERSON_TEXT } from "../../text/person";
import { SCHEMA_TEXT } from "../../text/schema";
import { Bureau, Fill, Named, Quoted } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { dayOrMinute, localDate } from "../../ui/time";
import { shortened } from "../cases/remark";
import { useFindingWords } from "../findings/words";
import type { Finding, PersonUse, Usage as SentUsage } from "../generated/json";
import { printedNumber } from "../licences/state";
import { Texts } from "../sharing/inline";

export interface Usage extends Omit<SentUsage, "not_covered"> {
  readonly not_covered: readonly (keyof typeof PERSON_TEXT.en.gaps)[];
}

function FindingState({ finding }: { finding: Finding }): JSX.Element {
  const text = useText(PERSON_TEXT);
  const { concerned, heading } = useFindingWords();

  switch (finding.state) {
    case "open":
    case "answered":
      return <span>{text.inQuestion(heading(finding))}</span>;
    case "established":
      // A correction can change the user after a misuse was established, so the bureau is named.
      return <b>{text.established(concerned(finding.bureau))}</b>;
    case "cleared":
      return <span>{text.cleared}</span>;
  }
}

function Remarks({ use, own }: { use: PersonUse; own: number }): JSX.Element {
  const text = useText(PERSON_TEXT);
  const schema = useText(SCHEMA_TEXT);
  const { concerned } = useFindingWords();

  return (
    <div class="lines">
      {use.outcome && <span>{schema.value(use.outcome.toUpperCase())}</span>}
      {use.consent && <span>{text.consent[use.consent]}</span>}
      {use.findings.map((finding) => (
        <FindingState finding={finding} />
      ))}
      {use.may_be_decided && <span>{text.mayBeDecided}</span>}
      {use.reporter !== own && <span>{text.reportedBy(concerned(use.reporter))}</span>}
      {use.corrected && <span>{text.corrected}</span>}
    </div>
  );
}

interface Props {
  bureau: number;
  /** The last characters of the person's number. */
  ending: string;
  usage: Usage;
}

export function Letter({ bureau, ending, usage }: Props): JSX.Element {
  const text = useText(PERSON_TEXT);

  const what = (use: PersonUse): JSX.Element => (
    <div class="lines">
      <Quoted
        text={use.kind === "licence_used" ? text.licence(printedNumber(use.what)) : (use.title ?? use.what)}
      />
      <span class="muted">
        <Named kind="party" name={use.source} />
      </span>
    </div>
  );
  const columns: Column<PersonUse>[] = [
    { name: text.when, cell: ({ from_ms }) => <span class="time">{dayOrMinute(from_ms, 0)}</span> },
    {
      name: text.usedBy,
      cell: ({ used_by }) => (used_by === null ? text.unconfirmed : <Named kind="party" name={used_by} />),
    },
    { name: text.what, cell: what },
    {
      name: text.purpose,
      cell: ({ purpose, matter }) => (
        <Texts texts={[...new Set([purpose, matter])].filter(Boolean).map(shortened)} ifNone="–" />
      ),
    },
    { name: text.remarks, cell: (use) => <Remarks use={use} own={bureau} /> },
    { name: text.reference, cell: ({ leaf }) => leaf, isNumber: true },
  ];

  const { checks, attempts } = usage.counts;
  const values = {
    bureau: <Bureau number={bureau} />,
    ending: <Quoted text={ending} />,
    years: text.years(usage.years[0] ?? 0, Math.min(usage.years.at(-1) ?? 0, new Date().getFullYear())),
  };
  return (
    <article class="card letter" aria-label={text.letter}>
      <header>
        <div class="card-head">
          <b>{values.bureau}</b>
          <span class="time">{localDate(Date.now())}</span>
        </div>
        <div class="card-head">
          <h2>{text.letter}</h2>
          <span class="muted">
            <Fill text={text.addressee} values={values} />
          </span>
        </div>
      </header>
      <p>
        <Fill text={text.opening} values={values} /> <b>{text.found(usage.counts.uses)}</b>{" "}
        {checks > 0 && text.checks(checks)} {attempts > 0 && text.attempts(attempts)}
      </p>
      {usage.uses.length > 0 && <Table columns={columns} rows={usage.uses} rowKey={({ leaf }) => leaf} />}
      <h3>{text.notCovered}</h3>
      <ul class="gaps">
        {usage.not_covered.map((code) => (
          <li key={code}>{text.gaps[code]}</li>
        ))}
        {usage.may_lack_decisions && <li>{text.mayLackDecisions}</li>}
      </ul>
      <p class="signature">{text.signature}</p>
    </article>
  );
}
