// The life of an authorisation or a licence, the latest record first.

import type { JSX } from "preact";
import { useContext } from "preact/hooks";

import { COMMON_TEXT } from "../../text/common";
import { RECORD_TEXT } from "../../text/record";
import { grouped } from "../../text/table";
import { KindOrAct } from "../../ui/act";
import { CorrectionNotes } from "../../ui/correction-notes";
import { CorrectionsContext } from "../../ui/corrections";
import { BodyRows } from "../../ui/fields";
import { FlagList } from "../../ui/flags";
import { Fill, Time } from "../../ui/inline";
import { Facts, Figure } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Sentence } from "../../ui/sentence";
import { Paged } from "../../ui/table";
import { effectiveMs, inEffect } from "../../verifier";
import type { Corrections, Leaf } from "../../verifier";
import type { Tally } from "../generated/json";
import { targetHref } from "../route";
import { ViewNotes } from "../views/notes";
import type { Views } from "../views/view";
import { ViewsContext } from "../views/viewed";

const SHOWN_FIELDS = ["side", "rows", "purpose", "mode", "valid", "reason"];

type Role = Tally | "third-party" | "decision" | "unknown";

function roleOf({ index }: Leaf, views: Views | undefined): Role {
  const view = views?.get(index);
  if (!view) return "unknown";
  return view.voice === "third_party" ? "third-party" : (view.counts_as ?? "decision");
}

function timeOf(leaf: Leaf, corrections: Corrections): bigint {
  return effectiveMs(leaf) ?? inEffect(leaf, corrections(leaf)).stub.occurredAtMs;
}

function Entry({ leaf }: { leaf: Leaf }): JSX.Element {
  const [text, common] = [useText(RECORD_TEXT), useText(COMMON_TEXT)];
  const [{ index, stub }, role] = [leaf, roleOf(leaf, useContext(ViewsContext))];
  const time = <Time ms={timeOf(leaf, useContext(CorrectionsContext))} />;

  // To find a licence invalid is what a check is for.
  const isMarked = stub.verdict !== 0n && role !== "third-party" && role !== "check";
  return (
    <li class={isMarked ? "flagged" : role}>
      <p class="muted">
        {effectiveMs(leaf) === undefined ? time : <Fill text={text.inEffect} values={{ time }} />}
      </p>
      <div>
        <p>
          <b>
            <KindOrAct leaf={leaf} />
          </b>
          {" · "}
          <a href={targetHref("record", String(index))}>{common.recordNumber(index)}</a>
        </p>
        <p>
          <Sentence leaf={leaf} />
        </p>
        <Facts>
          <BodyRows leaf={leaf} only={SHOWN_FIELDS} />
        </Facts>
        <CorrectionNotes leaf={leaf} />
        <ViewNotes leaf={leaf} />
        {stub.verdict !== 0n && <FlagList verdict={stub.verdict} />}
      </div>
    </li>
  );
}

export function Timeline({ leaves }: { leaves: readonly Leaf[] }): JSX.Element {
  const text = useText(RECORD_TEXT);
  const corrections = useContext(CorrectionsContext);
  const sorted = leaves
    .map((leaf) => ({ leaf, ms: timeOf(leaf, corrections) }))
    .sort((one, other) => Number(other.ms - one.ms || other.leaf.index - one.leaf.index));

  const views = useContext(ViewsContext);
  const count = (role: Role): number => leaves.filter((leaf) => roleOf(leaf, views) === role).length;
  const checks = count("check");
  const failures = count("attempt");
  const foreign = count("third-party");

  return (
    <>
      <div class="figures">
        <Figure name={text.uses}>{count("unknown") > 0 ? text.unknown : grouped(count("use"))}</Figure>
        {checks > 0 && <Figure name={text.checks}>{grouped(checks)}</Figure>}
        {failures > 0 && <Figure name={text.failures}>{grouped(failures)}</Figure>}
        {foreign > 0 && <Figure name={text.thirdParty}>{grouped(foreign)}</Figure>}
      </div>
      <Paged items={sorted}>
        {(page) => (
          <ol class="timeline">
            {page.map(({ leaf }) => (
              <Entry key={String(leaf.index)} leaf={leaf} />
            ))}
          </ol>
        )}
      </Paged>
    </>
  );
}
