// A search while it runs, what it asked, and whether its answer is complete.

import type { ComponentChildren, JSX } from "preact";

import { SEARCH_TEXT } from "../../text/search";
import { grouped } from "../../text/table";
import { AnswerReservations, LeafCount, ProvenComplete, QuestionFacts } from "../../ui/answer";
import { Fill } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Loading, Notice } from "../../ui/status";
import { MATCHES_MAX } from "../data/answer";
import type { Answer } from "../data/answer";
import type { Search } from "../data/use-search";
import { Download } from "../download";
import { Loaded } from "../loaded";

function Incomplete({
  gap,
  leaves,
}: {
  gap: NonNullable<Answer["gap"]>;
  leaves: Answer["leaves"];
}): JSX.Element {
  const text = useText(SEARCH_TEXT);
  return (
    <Notice tone="unproven" title={[text.incomplete, " · ", <LeafCount leaves={leaves} />]}>
      <p>
        <Fill text={text.why[gap]} values={{ limit: grouped(MATCHES_MAX) }} />
      </p>
    </Notice>
  );
}

function Completeness({ answer, ifEmpty }: { answer: Answer; ifEmpty: ComponentChildren }): JSX.Element {
  const [text, { verifier, leaves, gap, file }] = [useText(SEARCH_TEXT), answer];
  return (
    <>
      {gap ? (
        <Incomplete gap={gap} leaves={leaves} />
      ) : (
        <ProvenComplete answer={verifier} leaves={leaves}>
          <Download name={`search-${verifier.checkpoint.size}.answer`} label={text.download} content={file} />
        </ProvenComplete>
      )}
      <AnswerReservations answer={verifier} />
      <QuestionFacts question={verifier.question} />
      {leaves.length === 0 && gap !== "cancelled" && (
        <>
          <p class="empty">{gap ? text.noMatchUnproven : text.noMatch}</p>
          {ifEmpty}
        </>
      )}
    </>
  );
}

interface Props {
  search: Search;
  /** Shown below the line that says that nothing matches. */
  ifEmpty?: ComponentChildren;
  children: (answer: Answer) => ComponentChildren;
}

/** Shows records only once the search has ended without a failure. */
export function SearchOutcome({ search: { load, progress, cancel }, ifEmpty, children }: Props): JSX.Element {
  const text = useText(SEARCH_TEXT);
  if (load.state === "loading") {
    return (
      <div class="running">
        <Loading text={text.progress(progress?.found ?? 0)} />
        <progress aria-label={text.results} value={progress?.done ?? 0} />
        <button type="button" onClick={cancel}>
          {text.cancel}
        </button>
      </div>
    );
  }
  return (
    <Loaded load={load}>
      {(answer) =>
        answer ? (
          [<Completeness answer={answer} ifEmpty={ifEmpty} />, children(answer)]
        ) : (
          <Incomplete gap="cancelled" leaves={[]} />
        )
      }
    </Loaded>
  );
}
