// Replies and cases in words. Pages and CSV files share them.

import type { JSX } from "preact";
import { useContext } from "preact/hooks";

import { CASES_TEXT } from "../../text/cases";
import { COMMON_TEXT } from "../../text/common";
import { FINDING_TEXT } from "../../text/finding";
import { SurroundingsContext, useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Status } from "../../ui/status";
import type { Tone } from "../../ui/status";
import type { Reply } from "../generated/json";
import { thingHref } from "../route";
import type { CaseSummary } from "./case";

interface Words {
  /** Such as `Bozhou Data Bureau denies “Report missing”`. */
  readonly reply: (reply: Reply) => string;
  /** The same with its record and its text. */
  readonly wholeReply: (reply: Reply) => string;
  /** The state, and the outcome if there is one. */
  readonly state: (summary: CaseSummary) => string;
  readonly line: (summary: CaseSummary) => string;
}

export function useCaseWords(): Words {
  const [text, { types }, bureauName] = [useText(CASES_TEXT), useText(FINDING_TEXT), useBureauName()];
  const reply = ({ bureau, answer, type, for_all }: Reply): string =>
    text.reply(bureauName(bureau), text.verbs[answer], types[type]) + (for_all ? text.forAll : "");

  const { separator } = useText(COMMON_TEXT);
  const limits = ({ void_for, decides, replaced }: NonNullable<CaseSummary["effect"]>): string[] => [
    ...(void_for.length > 0 ? [text.voidFor(void_for.join(separator))] : []),
    ...replaced.map((later) =>
      decides.length === 0 && replaced.length === 1
        ? text.replaced(later.case)
        : text.replacedFor(later.case, later.leaves.join(separator)),
    ),
  ];

  const plainState = ({ state, outcome, only_a_claim: doubt, effect }: CaseSummary): string => {
    if (!outcome) return text.states[state];
    if (doubt) return text.claimed(text.outcomes[outcome], text.doubts[doubt]);

    return [text.closed(text.outcomes[outcome]), ...(effect ? limits(effect) : [])].join(text.semicolon);
  };
  const withLateness = (summary: CaseSummary): string => {
    if (!summary.isAnsweredLate) return plainState(summary);
    return summary.state === "answered" ? text.answeredLate : plainState(summary) + text.wasAnsweredLate;
  };
  const state = (summary: CaseSummary): string =>
    withLateness(summary) + (summary.isPrivate ? text.isPrivate : "");
  return {
    reply,
    wholeReply: (each) => text.wholeReply(reply(each), each.leaf, each.text),
    state,
    line: (summary) => text.line(summary.leaf, state(summary)),
  };
}

/** An outcome that decides nothing looks like any other claim. */
export function caseTone({ state, outcome, only_a_claim, isPrivate, effect }: CaseSummary): Tone {
  if (isPrivate) return "plain";
  if (only_a_claim || state === "open") return "warning";
  if (effect?.decides.length === 0) return "plain";
  return state === "overdue" || outcome === "upheld" ? "bad" : "plain";
}

export function CaseLine({ summary }: { summary: CaseSummary }): JSX.Element {
  const [text, words] = [useText(CASES_TEXT), useCaseWords()];
  const { linksToNewTab } = useContext(SurroundingsContext);

  return (
    <Status tone={caseTone(summary)}>
      <span>
        <a
          href={thingHref("case", summary.leaf)}
          target={linksToNewTab ? "_blank" : undefined}
        >{`${text.case} ${summary.leaf}`}</a>
        {text.colon}
        {words.state(summary)}
      </span>
    </Status>
  );
}
