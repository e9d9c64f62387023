// The life of an authorisation or a licence, from verified records alone.

import type { JSX } from "preact";
import { useContext } from "preact/hooks";

import { COMMON_TEXT } from "../../text/common";
import { OVERVIEW_TEXT } from "../../text/overview";
import { RECORD_TEXT } from "../../text/record";
import { grouped } from "../../text/table";
import { CorrectionsContext } from "../../ui/corrections";
import { BodyRows, CorrectionNotes } from "../../ui/fields";
import { FlagList } from "../../ui/flags";
import { Bureau, Fill, Time } from "../../ui/inline";
import { Fact, Facts, Figure } from "../../ui/layout";
import { failureOf, KindAndOutcome } from "../../ui/outcome";
import { useText } from "../../ui/preferences";
import { Sentence } from "../../ui/sentence";
import { Paged } from "../../ui/table";
import { effectiveMs } from "../../verifier";
import type { Corrections, Leaf } from "../../verifier";
import { targetHref } from "../route";

const USES: readonly unknown[] = ["accessExecuted", "dataDelivered", "licenceUsed"];
const SHOWN_FIELDS = ["side", "rows", "purpose", "mode", "valid", "period", "reason"];

/** An `attempt` is an access that was refused or failed, by its latest outcome. */
function roleOf(leaf: Leaf, corrections: Corrections): "use" | "attempt" | "decision" {
  if (!USES.includes(leaf.record?.body.case)) return "decision";
  const corrected = corrections(leaf).findLast(({ field }) => field === "outcome")?.value ?? "";
  const outcome = /^\s*(?:outcome_)?(succeeded|refused|failed)\s*$/i.exec(corrected)?.[1];
  return (outcome ? outcome.toLowerCase() !== "succeeded" : failureOf(leaf)) ? "attempt" : "use";
}

function timeOf(leaf: Leaf): bigint {
  return effectiveMs(leaf) ?? leaf.stub.occurredAtMs;
}

function Entry({ leaf }: { leaf: Leaf }): JSX.Element {
  const [text, common] = [useText(RECORD_TEXT), useText(COMMON_TEXT)];
  const [{ index, stub }, role] = [leaf, roleOf(leaf, useContext(CorrectionsContext))];
  const time = <Time ms={timeOf(leaf)} />;
  return (
    <li class={stub.verdict !== 0n ? "flagged" : role}>
      <p class="muted">
        {effectiveMs(leaf) === undefined ? time : <Fill text={text.inEffect} values={{ time }} />}
      </p>
      <div>
        <p>
          <b>
            <KindAndOutcome leaf={leaf} />
          </b>
          {" · "}
          <a href={targetHref("record", String(index))}>{common.recordNumber(index)}</a>
        </p>
        <p>
          <Sentence leaf={leaf} />
        </p>
        <Facts>
          <Fact name={common.submitter}>
            <Bureau number={stub.submitter} />
          </Fact>
          <BodyRows leaf={leaf} only={SHOWN_FIELDS} />
        </Facts>
        <CorrectionNotes leaf={leaf} />
        {stub.verdict !== 0n && <FlagList verdict={stub.verdict} />}
      </div>
    </li>
  );
}

interface Props {
  leaves: readonly Leaf[];
  isComplete: boolean;
  /** The kind of body that ends the subject. A licence's revocation does not end an authorisation. */
  revocation: "authorisationRevoked" | "licenceRevoked";
}

export function Timeline({ leaves, isComplete, revocation }: Props): JSX.Element {
  const [text, overview] = [useText(RECORD_TEXT), useText(OVERVIEW_TEXT)];
  const sorted = [...leaves].sort((one, other) => Number(timeOf(one) - timeOf(other)));
  const end = sorted.find((leaf) => leaf.record?.body.case === revocation && effectiveMs(leaf) !== undefined);
  const corrections = useContext(CorrectionsContext);
  const count = (role: string): number => leaves.filter((leaf) => roleOf(leaf, corrections) === role).length;
  const failures = count("attempt");
  const revoked = end ? <Time ms={timeOf(end)} /> : text.notRevoked;
  return (
    <>
      <div class="figures">
        <Figure name={text.uses}>{grouped(count("use"))}</Figure>
        {failures > 0 && <Figure name={text.failures}>{grouped(failures)}</Figure>}
        <Figure name={overview.flagged}>
          {grouped(leaves.filter(({ stub }) => stub.verdict !== 0n).length)}
        </Figure>
        <Figure name={text.revocation}>{isComplete ? revoked : text.unknown}</Figure>
      </div>
      <Paged items={sorted}>
        {(page) => (
          <ol class="timeline">
            {page.map((leaf) => (
              <Entry key={String(leaf.index)} leaf={leaf} />
            ))}
          </ol>
        )}
      </Paged>
      <p class="muted">{text.timing}</p>
    </>
  );
}
