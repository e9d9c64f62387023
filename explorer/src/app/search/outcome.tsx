// A search while it runs, what it asked, and whether its answer is complete.

import type { ComponentChildren, JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { EXPORT_TEXT } from "../../text/console";
import { CSV_TEXT } from "../../text/csv";
import { FINDING_TEXT } from "../../text/finding";
import { SEARCH_TEXT } from "../../text/search";
import { grouped } from "../../text/table";
import { AnswerReservations, LeafCount, QuestionFacts } from "../../ui/answer";
import { markedStem, showsConfidential } from "../../ui/confidential";
import { Fill, Members } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Loading, Notice, Status } from "../../ui/status";
import { Steps } from "../../ui/steps";
import { ANSWER_STEPS } from "../../verifier";
import type { Leaf } from "../../verifier";
import { PackageExport } from "../console/package";
import { csvFile } from "../csv/file";
import { useRecordSheet } from "../csv/records";
import { useIsDepartment } from "../console/staff";
import { MATCHES_MAX } from "../data/answer";
import type { Answer } from "../data/answer";
import type { Reselected } from "../data/corrected";
import { useLedger } from "../data/ledger";
import type { MergedAnswer } from "../data/merged";
import type { Search } from "../data/use-search";
import { Download } from "../download";
import type { SavedFile } from "../download";
import { Loaded } from "../loaded";
import { readViews } from "../views/view";
import { EvidenceFiles } from "./evidence";

/** A party list can have a thousand names. The evidence files have them all. */
const VALUES_SHOWN = 20;

function Narrowed({ lacksPrefixed }: { lacksPrefixed: boolean }): JSX.Element {
  const text = useText(SEARCH_TEXT);
  const [covered, lacking] = useIsDepartment()
    ? [text.narrowedToDepartment, text.lacksScopePrefix]
    : [text.narrowed, text.lacksPrefixed];

  return (
    <p class="caveat">
      {covered} {lacksPrefixed && lacking}
    </p>
  );
}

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

function someLeaves(leaves: readonly number[]): string {
  return leaves.slice(0, VALUES_SHOWN).join(", ") + (leaves.length > VALUES_SHOWN ? ", …" : "");
}

function CorrectionNotes({ reselected: { gained, lost } }: { reselected: Reselected }): JSX.Element {
  const text = useText(SEARCH_TEXT);
  return (
    <>
      {gained.length > 0 && <p class="caveat">{text.gained(someLeaves(gained))}</p>}
      {lost.length > 0 && <p class="caveat">{text.lost(someLeaves(lost))}</p>}
    </>
  );
}

function Completeness({
  answer,
  ifEmpty,
  showsQuestion,
}: {
  answer: MergedAnswer;
  showsQuestion: boolean;
  ifEmpty: ComponentChildren;
}): JSX.Element {
  const [text, { question, parts, treeSize, leaves, gap }] = [useText(SEARCH_TEXT), answer];
  const { complete, extent } = useText(COMMON_TEXT);
  const signers = new Map(
    parts.flatMap(({ verifier }) => verifier.signers.map((it) => [it.bureau, it] as const)),
  );
  const { verifier } = parts.find((part) => part.verifier.checkpoint.restsOnOldKeys) ?? parts[0];
  return (
    <>
      {gap ? (
        <Incomplete gap={gap} leaves={leaves} />
      ) : (
        <details class="verified">
          <summary>
            <Status tone="good">
              {complete} · <LeafCount leaves={leaves} />
            </Status>
          </summary>
          <p>
            <Fill
              text={extent}
              values={{ size: grouped(treeSize), signers: <Members members={[...signers.values()]} /> }}
            />
          </p>
          <Steps steps={ANSWER_STEPS} />
        </details>
      )}
      {answer.narrowed && <Narrowed {...answer.narrowed} />}
      {answer.reselected && <CorrectionNotes reselected={answer.reselected} />}
      <AnswerReservations answer={verifier} />
      {showsQuestion && <QuestionFacts question={question} valuesMax={VALUES_SHOWN} />}
      {leaves.length === 0 && gap !== "cancelled" && (
        <>
          <p class="empty">{gap ? text.noMatchUnproven : text.noMatch}</p>
          {ifEmpty}
        </>
      )}
    </>
  );
}

function Export({ answer, leaves }: { answer: MergedAnswer; leaves: readonly Leaf[] }): JSX.Element {
  const [text, csv, finding] = [useText(SEARCH_TEXT), useText(CSV_TEXT), useText(FINDING_TEXT)];
  const [sheet, { context }, { gap, parts, treeSize }] = [useRecordSheet(), useLedger(), answer];
  const file = async (): Promise<SavedFile> => {
    const unproven = parts[0].verifier.unproven || context.stale;
    const views = await readViews(leaves, unproven, new AbortController().signal).catch(() => undefined);
    const gaps = [
      ...(gap ? [text.why[gap].replace("{limit}", grouped(MATCHES_MAX))] : []),
      ...(views ? [] : [finding.failed]),
    ].map((why) => csv.incomplete + why);
    return csvFile(
      markedStem(`search-${treeSize}`, leaves.some(showsConfidential)),
      sheet(leaves, views),
      gaps,
    );
  };
  return (
    <div class="actions">
      <Download label={csv.download} file={file} />
    </div>
  );
}

/** A package holds one question and its complete answer. Any other search can give only its records. */
function SearchPackage({ answer }: { answer: MergedAnswer }): JSX.Element | null {
  const [{ withoutQuestion }, { parts, leaves, gap, treeSize }] = [useText(EXPORT_TEXT), answer];
  if (leaves.length === 0 || leaves.length > MATCHES_MAX || gap === "limit") return null;
  const name = `search-${treeSize}`;
  return parts.length === 1 && !gap ? (
    <PackageExport name={name} contents={{ question: parts[0].verifier.question }} />
  ) : (
    <PackageExport
      name={name}
      contents={{ leaves: leaves.map(({ index }) => index) }}
      caveat={withoutQuestion}
    />
  );
}

interface Props {
  search: Search;
  /** Whether the page itself says what was asked. */
  isImplied?: boolean;
  /** Shown below the line that says that nothing matches. */
  ifEmpty?: ComponentChildren;
  children: (answer: MergedAnswer) => ComponentChildren;
}

/** Shows records only once the search has ended without a failure. */
export function SearchOutcome({ search, isImplied = false, ifEmpty, children }: Props): JSX.Element {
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
  const show = (answer: MergedAnswer): JSX.Element => (
    <>
      <Completeness answer={answer} ifEmpty={ifEmpty} showsQuestion={!isImplied} />
      {children(answer)}
      <div class="stack screen-only">
        {answer.leaves.length > 0 && <Export answer={answer} leaves={answer.leaves} />}
        {!answer.gap && <EvidenceFiles answer={answer} />}
        <SearchPackage answer={answer} />
      </div>
    </>
  );
  return (
    <Loaded load={load}>
      {(answer) => (answer ? show(answer) : <Incomplete gap="cancelled" leaves={[]} />)}
    </Loaded>
  );
}
