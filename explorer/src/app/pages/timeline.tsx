// The life of an authorisation or a licence, from verified records alone.

import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { OVERVIEW_TEXT } from "../../text/overview";
import { RECORD_TEXT } from "../../text/record";
import { grouped } from "../../text/table";
import { BodyRows } from "../../ui/fields";
import { FlagList } from "../../ui/flags";
import { Bureau, Fill, Kind, Time } from "../../ui/inline";
import { Fact, Facts, Figure } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Sentence } from "../../ui/sentence";
import { Paged } from "../../ui/table";
import { effectiveMs } from "../../verifier";
import type { Leaf } from "../../verifier";
import { targetHref } from "../route";

const USES: readonly unknown[] = ["accessExecuted", "dataDelivered", "licenceUsed"];
const SHOWN_FIELDS = ["side", "rows", "purpose", "mode", "valid", "period", "reason"];

function isUse({ record }: Leaf): boolean {
  return USES.includes(record?.body.case);
}

function timeOf(leaf: Leaf): bigint {
  return effectiveMs(leaf) ?? leaf.stub.occurredAtMs;
}

function Entry({ leaf }: { leaf: Leaf }): JSX.Element {
  const [text, common] = [useText(RECORD_TEXT), useText(COMMON_TEXT)];
  const { index, stub, record } = leaf;
  const time = <Time ms={timeOf(leaf)} />;
  return (
    <li class={stub.verdict !== 0n ? "flagged" : isUse(leaf) ? "use" : "decision"}>
      <p class="muted">
        {effectiveMs(leaf) === undefined ? time : <Fill text={text.inEffect} values={{ time }} />}
      </p>
      <div>
        <p>
          <b>
            <Kind number={stub.kind} />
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
          {record && <BodyRows record={record} only={SHOWN_FIELDS} />}
        </Facts>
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
  const revoked = end ? <Time ms={timeOf(end)} /> : text.notRevoked;
  return (
    <>
      <div class="figures">
        <Figure name={text.uses}>{grouped(leaves.filter(isUse).length)}</Figure>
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
