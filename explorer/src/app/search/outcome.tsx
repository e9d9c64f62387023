// A search while it runs, what it asked, and whether its answer is complete.

import type { ComponentChildren, JSX } from "preact";

import { CSV_TEXT } from "../../text/csv";
import { RECORD_TEXT } from "../../text/record";
import { SEARCH_TEXT } from "../../text/search";
import { grouped } from "../../text/table";
import { AnswerReservations, LeafCount, ProvenComplete, QuestionFacts } from "../../ui/answer";
import { Fill } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Loading, Notice } from "../../ui/status";
import type { Leaf } from "../../verifier";
import { Corrected } from "../corrected";
import type { CorrectionsState } from "../corrected";
import { csvFile } from "../csv/file";
import { useRecordSheet } from "../csv/records";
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
          <Download
            label={text.download}
            file={() => ({ name: `search-${verifier.checkpoint.size}.answer`, content: file() })}
          />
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

interface ExportProps {
  answer: Answer;
  leaves: readonly Leaf[];
  corrections: CorrectionsState;
}

function Export({ answer: { gap, verifier }, leaves, corrections }: ExportProps): JSX.Element {
  const [text, csv, record] = [useText(SEARCH_TEXT), useText(CSV_TEXT), useText(RECORD_TEXT)];
  const sheet = useRecordSheet();
  const gaps = [
    ...(gap ? [text.why[gap].replace("{limit}", grouped(MATCHES_MAX))] : []),
    ...(corrections === "partial" ? [record.correctionsMissing] : []),
  ].map((why) => csv.incomplete + why);
  const stem = `search-${verifier.checkpoint.size}`;
  return (
    <div class="actions export">
      {corrections !== "loading" && (
        <Download label={csv.download} file={() => csvFile(stem, sheet(leaves), gaps)} />
      )}
    </div>
  );
}

interface Props {
  search: Search;
  /** A record that the page shows before the matches. */
  first?: Leaf;
  /** Shown below the line that says that nothing matches. */
  ifEmpty?: ComponentChildren;
  children: (answer: Answer) => ComponentChildren;
}

/** Shows records only once the search has ended without a failure. */
export function SearchOutcome({ search, first, ifEmpty, children }: Props): JSX.Element {
  const [text, { load, progress, cancel }] = [useText(SEARCH_TEXT), search];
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
  const show = (answer: Answer): JSX.Element => {
    const leaves = first ? [first, ...answer.leaves] : answer.leaves;
    return (
      <>
        <Completeness answer={answer} ifEmpty={ifEmpty} />
        <Corrected leaves={leaves} unproven={answer.verifier.unproven}>
          {(corrections) => (
            <>
              {leaves.length > 0 && <Export answer={answer} leaves={leaves} corrections={corrections} />}
              {children(answer)}
            </>
          )}
        </Corrected>
      </>
    );
  };
  return (
    <Loaded load={load}>
      {(answer) => (answer ? show(answer) : <Incomplete gap="cancelled" leaves={[]} />)}
    </Loaded>
  );
}
