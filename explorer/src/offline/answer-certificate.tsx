// The certificate of an answer. It counts all records and flags, and says how many records it lists.

import type { JSX } from "preact";
import { useContext, useState } from "preact/hooks";

import { COMMON_TEXT } from "../text/common";
import { OFFLINE_TEXT } from "../text/offline";
import { AnswerReservations, ProvenComplete, QuestionFacts, useConditions } from "../ui/answer";
import { ConfidentialNotice, showsConfidential } from "../ui/confidential";
import { CorrectionsContext } from "../ui/corrections";
import { Fill, Time } from "../ui/inline";
import { LeafTable } from "../ui/leaf-table";
import { LicenceCaveat } from "../ui/licence-caveat";
import { useText } from "../ui/preferences";
import { checkpointMs } from "../ui/receipt";
import { flagCodes } from "../verifier";
import type { Corrections, Leaf, VerifiedAnswer } from "../verifier";
import type { Additions } from "./additions";
import { Coverage, Frame } from "./certificate";
import type { Circumstances } from "./check";
import { comparisonLines } from "./comparison";
import { DeletedNotice, mayLackDeleted } from "./deleted-notice";
import { flagCounts, FlagSummary, isFlagged } from "./flag-summary";
import { Validity, validityOf } from "./validity";

/** The lines that an answer's conditions, flags and records and the comparison share on the first page. */
const SHARED_LINES = 28;
const CONDITION_LINES = 2;
const NOTICE_LINES = 3;
const VALIDITY_LINES = 2;
const VALUES_MAX = 3;
/** Further pages list at most so many records, and are printed by default for at most so many. */
const [ANNEX_MAX, ANNEX_DEFAULT_MAX] = [2000, 200];

/** Flagged records first, then corrected ones. */
function byUrgency(leaves: readonly Leaf[], corrections: Corrections): Leaf[] {
  const rank = (leaf: Leaf): number => (isFlagged(leaf) ? 0 : corrections(leaf).length > 0 ? 1 : 2);
  return [0, 1, 2].flatMap((wanted) => leaves.filter((leaf) => rank(leaf) === wanted));
}

/** How many records fit into so many lines. A record has two, or one for each flag, its corrections and a margin. */
function fitting(leaves: readonly Leaf[], corrections: Corrections, lines: number): number {
  let used = 0;
  const end = leaves.findIndex((leaf) => {
    used += Math.max(flagCodes(leaf.stub.verdict).length, 2) + 2 * corrections(leaf).length + 0.5;
    used += validityOf(leaf) ? VALIDITY_LINES : 0;
    return used > lines;
  });
  return end < 0 ? leaves.length : end;
}

interface Props {
  answer: VerifiedAnswer;
  circumstances: Circumstances;
  additions: Additions;
}

export function AnswerCertificate({
  answer: { answer, leaves },
  circumstances,
  additions,
}: Props): JSX.Element {
  const [text, common] = [useText(OFFLINE_TEXT), useText(COMMON_TEXT)];
  const [wantsAnnex, setAnnex] = useState(leaves.length <= ANNEX_DEFAULT_MAX);
  const [corrections, counts] = [useContext(CorrectionsContext), flagCounts(leaves)];
  const used = CONDITION_LINES * useConditions(answer.question).length + comparisonLines(additions.basis);
  const notices = [leaves.some(showsConfidential), mayLackDeleted(answer) !== undefined].filter(Boolean);
  const spare = SHARED_LINES - used - counts.length - NOTICE_LINES * notices.length;
  const urgent = byUrgency(leaves, corrections);
  const fit = fitting(urgent, corrections, spare);
  const hasAnnex = wantsAnnex && fit < leaves.length;
  const count = hasAnnex ? Math.min(leaves.length, ANNEX_MAX) : fit;
  const shown = urgent.slice(0, count).sort((one, other) => Number(one.index - other.index));
  const omitted = urgent.slice(count);
  const table = shown.length > 0 && <LeafTable leaves={shown} notes={(leaf) => <Validity leaf={leaf} />} />;
  return (
    <>
      {fit < leaves.length && (
        <label class="option screen-only">
          <input type="checkbox" checked={wantsAnnex} onChange={() => setAnnex(!wantsAnnex)} />{" "}
          {text.annexOption}
        </label>
      )}
      <Frame circumstances={circumstances} additions={additions} isDense={spare < 0}>
        <ProvenComplete treeSize={answer.checkpoint.size} signers={answer.signers} leaves={leaves}>
          <p>
            {text.byFirstValues}{" "}
            <Fill
              text={text.answerMeaning}
              values={{ time: <Time ms={checkpointMs(answer.checkpoint)} /> }}
            />
          </p>
        </ProvenComplete>
        <ConfidentialNotice leaves={leaves} />
        <DeletedNotice answer={answer} />
        <AnswerReservations answer={answer} />
        <h3>{common.question}</h3>
        <QuestionFacts question={answer.question} valuesMax={VALUES_MAX} />
        {leaves.length > 0 && (
          <>
            <h3>{text.records}</h3>
            <FlagSummary leaves={leaves} />
            <LicenceCaveat leaves={leaves} />
            <Coverage records={leaves} additions={additions} />
            <p>
              <b>
                {omitted.length === 0
                  ? text.allListed(leaves.length)
                  : text.someListed(count, leaves.length, omitted.filter(isFlagged).length)}
              </b>{" "}
              {hasAnnex && text.seeAnnex}
            </p>
            {!hasAnnex && <div class="print-only">{table}</div>}
          </>
        )}
      </Frame>
      {hasAnnex && (
        <section class="annex print-only">
          <h2>{text.annex}</h2>
          <p>
            {text.sha256}: <code>{circumstances.sha256}</code>
          </p>
          {table}
        </section>
      )}
    </>
  );
}
