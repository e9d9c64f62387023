// The certificate of a package: one summary, and a table of records on the following pages.

import type { JSX } from "preact";
import { useState } from "preact/hooks";

import type { Listed, Package, Row } from "../../package";
import { COMMON_TEXT } from "../../text/common";
import { OFFLINE_TEXT } from "../../text/offline";
import { PACKAGE_TEXT } from "../../text/package";
import { grouped } from "../../text/table";
import { ConfidentialNote, QuestionFacts } from "../../ui/answer";
import { ConfidentialNotice } from "../../ui/confidential";
import { Icon } from "../../ui/icon";
import { Bureau, Fill, Joined, Members, Quoted, Time } from "../../ui/inline";
import { Fact, Facts } from "../../ui/layout";
import { LicenceCaveat } from "../../ui/licence-caveat";
import { useText } from "../../ui/preferences";
import { checkpointMs } from "../../ui/receipt";
import { Notice } from "../../ui/status";
import { toHex } from "../../verifier";
import { DeletedNotice } from "../deleted-notice";
import { FlagSummary, isFlagged } from "../flag-summary";
import type { Verified } from "./check";
import { NameTable } from "./names";
import { NotChecked } from "./not-checked";
import { RecordTable } from "./record-table";

/** The table has so many records at most, by default and on request. */
const [ROWS_DEFAULT_MAX, ROWS_MAX] = [200, 2000];
const VALUES_MAX = 20;

interface Props {
  of: Package;
  rows: readonly Row[];
}

/** Flagged records first, then corrected ones. */
function byUrgency(of: Package, rows: readonly Row[]): Row[] {
  const rank = (row: Row): number => (isFlagged(row) ? 0 : of.corrections(row).length > 0 ? 1 : 2);
  return [...rows].sort((one, other) => rank(one) - rank(other));
}

function Question({ of: { answer }, rows }: Props): JSX.Element {
  const [text, offline, common] = [useText(PACKAGE_TEXT), useText(OFFLINE_TEXT), useText(COMMON_TEXT)];
  if (!answer) return <Notice tone="warning" title={text.noQuestion} />;
  const { question, checkpoint, signers } = answer;
  const values = {
    size: grouped(checkpoint.size),
    signers: <Members members={signers} />,
    time: <Time ms={checkpointMs(checkpoint)} />,
  };

  const matches = rows.filter(({ isMatch }) => isMatch);
  const signed = rows.filter(({ isInAnswer }) => isInAnswer);
  const gained = matches.filter(({ isInAnswer }) => !isInAnswer).length;
  const lost = signed.filter(({ isMatch }) => !isMatch).length;
  return (
    <>
      <QuestionFacts question={question} valuesMax={VALUES_MAX} />
      <p>
        <b>{text.matches(matches.length)}</b> {gained + lost > 0 && text.reselected(gained, lost)}{" "}
        {question.flagsAny !== 0n && text.firstFlags}
      </p>
      <p>
        {text.signed(signed.length)} <Fill text={common.extent} values={values} />{" "}
        <Fill text={offline.answerMeaning} values={values} />
      </p>
      <DeletedNotice answer={answer} />
      <ConfidentialNote question={question} />
    </>
  );
}

function Bureaus({ numbers }: { numbers: Iterable<number> }): JSX.Element {
  const sorted = [...new Set(numbers)].sort((one, other) => one - other);
  return (
    <Joined
      items={sorted.map((number) => (
        <Bureau number={number} />
      ))}
    />
  );
}

function Counts({ of, rows }: Props): JSX.Element {
  const [text, common] = [useText(PACKAGE_TEXT), useText(COMMON_TEXT)];
  const count = (name: string, isCounted: (row: Row) => boolean): JSX.Element | false =>
    rows.some(isCounted) && <Fact name={name}>{grouped(rows.filter(isCounted).length)}</Fact>;
  return (
    <Facts>
      <Fact name={text.counts.all}>{grouped(rows.length)}</Fact>
      {of.answer && count(text.counts.related, ({ isMatch, isInAnswer }) => !isMatch && !isInAnswer)}
      {count(text.counts.withheld, ({ form }) => form === "withheld")}
      {count(text.counts.corrected, (row) => of.corrections(row).length > 0)}
      {rows.length > 0 && (
        <Fact name={common.submitter}>
          <Bureaus numbers={rows.map(({ stub }) => stub.submitter)} />
        </Fact>
      )}
      <Fact name={common.cosigners}>
        <Members members={[...of.signers].sort((one, other) => one - other).map((bureau) => ({ bureau }))} />
      </Fact>
    </Facts>
  );
}

function Circumstances({
  package: { contents, roster },
  fileName,
  trustSha256,
  checkedAtMs,
}: Verified): JSX.Element {
  const [text, offline, common] = [useText(PACKAGE_TEXT), useText(OFFLINE_TEXT), useText(COMMON_TEXT)];
  return (
    <>
      <Facts>
        <Fact name={offline.file}>
          <Quoted text={fileName} />
        </Fact>
        <Fact name={text.manifestDigest}>
          <code>{contents.manifest.digest}</code>
        </Fact>
        <Fact name={common.ledger}>
          <Quoted text={roster.trust.origin} />
        </Fact>
        <Fact name={common.ledgerId}>
          <code>{toHex(roster.trust.ledgerId)}</code>
        </Fact>
        <Fact name={text.idSource}>{trustSha256 ? text.idFromTrustFile : text.idEntered}</Fact>
        {trustSha256 && (
          <Fact name={offline.trustSha256}>
            <code>{trustSha256}</code>
          </Fact>
        )}
        <Fact name={offline.checkedAt}>
          <Time ms={checkedAtMs} />
        </Fact>
      </Facts>
      {contents.restored.size > 0 && <p>{text.restored(contents.restored.size)}</p>}
    </>
  );
}

export function PackageCertificate({
  verified,
  rows,
  directory,
}: {
  verified: Verified;
  directory: readonly Listed[];
  rows: readonly Row[];
}): JSX.Element {
  const [text, offline, common] = [useText(PACKAGE_TEXT), useText(OFFLINE_TEXT), useText(COMMON_TEXT)];
  const [wantsMore, setMore] = useState(false);
  const of = verified.package;
  const urgent = byUrgency(of, rows);
  const count = wantsMore ? ROWS_MAX : ROWS_DEFAULT_MAX;
  const shown = urgent.slice(0, count).sort((one, other) => Number(one.index - other.index));
  const omitted = urgent.slice(count);
  const listed =
    omitted.length === 0
      ? offline.allListed(rows.length)
      : offline.someListed(count, rows.length, omitted.filter(isFlagged).length);
  return (
    <>
      {rows.length > ROWS_DEFAULT_MAX && (
        <label class="option screen-only">
          <input type="checkbox" checked={wantsMore} onChange={() => setMore(!wantsMore)} />{" "}
          {text.printMore(Math.min(rows.length, ROWS_MAX), ROWS_DEFAULT_MAX)}
        </label>
      )}
      <article class="certificate package" aria-label={offline.certificate}>
        <h2>
          <Icon name="seal" /> {offline.certificate}
        </h2>
        <Notice tone="good" title={`${text.valid} · ${common.records(rows.length)}`}>
          <p>{of.tokens.size > 0 ? `${text.meaning} ${text.stampsNotChecked}` : text.meaning}</p>
        </Notice>
        <ConfidentialNotice leaves={rows} />
        {of.restsOnOldKeys && <Notice tone="warning" title={common.oldKeys} />}
        <h3>{common.question}</h3>
        <Question of={of} rows={rows} />
        <h3>{offline.records}</h3>
        <Counts of={of} rows={rows} />
        {rows.length > 0 && (
          <>
            <FlagSummary leaves={rows} />
            <LicenceCaveat leaves={rows} />
            <p>
              <b>{listed}</b> {offline.seeAnnex}
            </p>
          </>
        )}
        <NotChecked of={of} rows={rows} />
        <h3>{offline.check}</h3>
        <Circumstances {...verified} />
        <NameTable of={of} directory={directory} />
      </article>
      {rows.length > 0 && (
        <section class="annex package print-only">
          <h2>{offline.annex}</h2>
          <p>
            {text.manifestDigest}: <code>{of.contents.manifest.digest}</code>
          </p>
          <p>{listed}</p>
          {shown.some(({ stub }) => stub.imprecise) && <p>{text.spans}</p>}
          <RecordTable of={of} rows={shown} />
        </section>
      )}
    </>
  );
}
