// The life of an authorisation or a licence, the latest record first.

import type { JSX } from "preact";
import { useContext } from "preact/hooks";

import { COMMON_TEXT } from "../../text/common";
import { RECORD_TEXT } from "../../text/record";
import { grouped } from "../../text/table";
import { BodyRows, CorrectionNotes } from "../../ui/fields";
import { FlagList } from "../../ui/flags";
import { Fill, Time } from "../../ui/inline";
import { Facts, Figure } from "../../ui/layout";
import { failureOf, KindAndOutcome } from "../../ui/outcome";
import { useText } from "../../ui/preferences";
import { Sentence } from "../../ui/sentence";
import { Paged } from "../../ui/table";
import { effectiveMs } from "../../verifier";
import type { Leaf } from "../../verifier";
import { targetHref } from "../route";
import { ViewNotes } from "../views/notes";
import { correctionsIn } from "../views/view";
import type { Views } from "../views/view";
import { ViewsContext } from "../views/viewed";

const USES: readonly unknown[] = ["accessExecuted", "dataDelivered", "licenceUsed"];
const SHOWN_FIELDS = ["side", "rows", "purpose", "mode", "valid", "period", "reason"];

/** An `attempt` is an access that was refused or failed, by its latest outcome. */
type Role = "use" | "attempt" | "third-party" | "decision" | "unknown";

function roleOf(leaf: Leaf, views: Views | undefined): Role {
  const view = views?.get(leaf.index);
  if (view?.voice === "third_party") return "third-party";
  if (!USES.includes(leaf.record?.body.case)) return "decision";
  if (!view) return "unknown";
  const corrected = correctionsIn(views)(leaf).findLast(({ field }) => field === "outcome")?.value ?? "";
  const outcome = /^\s*(?:outcome_)?(succeeded|refused|failed)\s*$/i.exec(corrected)?.[1];
  return (outcome ? outcome.toLowerCase() !== "succeeded" : failureOf(leaf)) ? "attempt" : "use";
}

function timeOf(leaf: Leaf): bigint {
  return effectiveMs(leaf) ?? leaf.stub.occurredAtMs;
}

function Entry({ leaf }: { leaf: Leaf }): JSX.Element {
  const [text, common] = [useText(RECORD_TEXT), useText(COMMON_TEXT)];
  const [{ index, stub }, role] = [leaf, roleOf(leaf, useContext(ViewsContext))];
  const time = <Time ms={timeOf(leaf)} />;
  return (
    <li class={stub.verdict !== 0n && role !== "third-party" ? "flagged" : role}>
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
  const sorted = [...leaves].sort((one, other) =>
    Number(timeOf(other) - timeOf(one) || other.index - one.index),
  );
  const views = useContext(ViewsContext);
  const count = (role: Role): number => leaves.filter((leaf) => roleOf(leaf, views) === role).length;
  const [failures, foreign] = [count("attempt"), count("third-party")];

  return (
    <>
      <div class="figures">
        <Figure name={text.uses}>{views ? grouped(count("use")) : text.unknown}</Figure>
        {failures > 0 && <Figure name={text.failures}>{grouped(failures)}</Figure>}
        {foreign > 0 && <Figure name={text.thirdParty}>{grouped(foreign)}</Figure>}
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
    </>
  );
}
