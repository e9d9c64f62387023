import type { JSX } from "preact";

import { SEARCH_TEXT } from "../../text/search";
import { SHELL_TEXT } from "../../text/shell";
import { Card, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Paged } from "../../ui/table";
import type { Leaf } from "../../verifier";
import { readBureaus } from "../data/bureaus";
import { readDataSets } from "../data/known-names";
import { useLedger } from "../data/ledger";
import { askInParts } from "../data/merged";
import type { MergedAnswer } from "../data/merged";
import { useSearch } from "../data/use-search";
import { ViewedTable } from "../views/table";
import { Caveats } from "./caveats";
import { ExactNames } from "./exact-names";
import { SearchForm } from "./form";
import { SearchOutcome } from "./outcome";
import { readPartyLists } from "./party-lists";
import { namesBureaus, namesDataSetTitles, readQuestion } from "./question";
import { Suggestions } from "./suggestions";

/** What tells the reports of one exchange apart. */
const COMPARED_FIELDS = ["side", "authorisation", "items", "purpose", "rows", "subjects", "bytes"];

function byCorrectedTime({ leaves, reselected }: MergedAnswer): Leaf[] {
  const startMs = ({ index, stub }: Leaf): number =>
    reselected?.moved.get(Number(index)) ?? Number(stub.occurredAtMs);
  return leaves.toSorted((one, other) => startMs(one) - startMs(other));
}

function Results({ params }: { params: URLSearchParams }): JSX.Element {
  const [text, ledger] = [useText(SEARCH_TEXT), useLedger()];
  const byAcceptance = params.has("accepted");
  // The reads that follow a search by tag would show other bureaus which records are the person's.
  const unproven = ["unproven", "subject_tag", "holder_tag"].some((name) => params.has(name));
  const search = useSearch(async (options) => {
    const bureaus = namesBureaus(params) ? await readBureaus(ledger, options.signal) : [];
    const dataSets = namesDataSetTitles(params) ? await readDataSets(ledger, options.signal) : [];
    const { names, scanned } = await readPartyLists(params, bureaus, options.signal);
    const question = readQuestion(params, { bureaus, dataSets, listed: names }, ledger.context);
    return askInParts(ledger, question, { ...options, unproven }, scanned);
  });
  return (
    <Card title={text.results} isResult>
      <SearchOutcome search={search} ifEmpty={<Suggestions params={params} />}>
        {(answer) => (
          <>
            <ExactNames params={params} />
            <Caveats params={params} />
            {answer.leaves.length > 0 && (
              <Paged items={byAcceptance ? answer.leaves : byCorrectedTime(answer)}>
                {(page) => (
                  <ViewedTable
                    unproven={unproven}
                    leaves={page}
                    byAcceptance={byAcceptance}
                    fields={params.has("exchange") ? COMPARED_FIELDS : undefined}
                  />
                )}
              </Paged>
            )}
          </>
        )}
      </SearchOutcome>
    </Card>
  );
}

export function SearchPage({ params }: { params: URLSearchParams }): JSX.Element {
  return (
    <>
      <Title text={useText(SHELL_TEXT).pages.search}>{useText(SEARCH_TEXT).lead}</Title>
      <SearchForm params={params} />
      {params.toString() !== "" && <Results params={params} />}
    </>
  );
}
