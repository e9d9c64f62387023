// One licence: its present state above its timeline. A number names a licence only together with its issuer.

import { create } from "@bufbuild/protobuf";
import type { JSX } from "preact";
import { useContext } from "preact/hooks";

import { QuestionSchema } from "../../gen/muniment/v1/answer_pb";
import { ownerOf } from "../../names/owner";
import { LICENCE_TEXT } from "../../text/licence";
import { RECORD_TEXT } from "../../text/record";
import { SCHEMA_TEXT } from "../../text/schema";
import { CorrectionsContext } from "../../ui/corrections";
import { Named } from "../../ui/inline";
import { Card, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import { inEffect } from "../../verifier";
import type { Corrections, Leaf } from "../../verifier";
import { useDirectory } from "../data/directory";
import { useLedger } from "../data/ledger";
import { askInParts } from "../data/merged";
import { useSearch } from "../data/use-search";
import { Loaded } from "../loaded";
import { Timeline } from "../pages/timeline";
import { SearchOutcome } from "../search/outcome";
import { Viewed } from "../views/viewed";
import { CheckForm } from "./check";
import { LicenceCard, printedNumber, readLicence } from "./state";

function issuerOf(leaf: Leaf, corrections: Corrections): string | undefined {
  const body = inEffect(leaf, corrections(leaf)).record?.body.value;
  return body && "issuer" in body ? body.issuer : undefined;
}

function useIssuers(leaves: readonly Leaf[]): string[] {
  const corrections = useContext(CorrectionsContext);
  return [...new Set(leaves.flatMap((leaf) => issuerOf(leaf, corrections) ?? []))];
}

/** A disclosure names no issuer, and is in each timeline. */
function Timelines({ leaves }: { leaves: readonly Leaf[] }): JSX.Element {
  const schema = useText(SCHEMA_TEXT);
  const corrections = useContext(CorrectionsContext);
  const issuers = useIssuers(leaves);

  const timeline = (issuer: string): JSX.Element => (
    <div key={issuer} class="stack">
      <h3>
        {schema.field("issuer")} · <Named kind="party" name={issuer} />
      </h3>
      <Timeline leaves={leaves.filter((leaf) => (issuerOf(leaf, corrections) ?? issuer) === issuer)} />
    </div>
  );
  return issuers.length > 0 ? <>{issuers.map(timeline)}</> : <Timeline leaves={leaves} />;
}

function FoundState({
  issuer,
  number,
  isOneOfSeveral,
}: {
  issuer: string;
  number: string;
  isOneOfSeveral: boolean;
}): JSX.Element {
  const load = useLoad((signal) => readLicence(issuer, number, signal));
  return (
    <Loaded load={load}>{(state) => <LicenceCard state={state} isOneOfSeveral={isOneOfSeveral} />}</Loaded>
  );
}

/** The state for each issuer that the records name. */
function FoundStates({ number, leaves }: { number: string; leaves: readonly Leaf[] }): JSX.Element {
  const { bureaus } = useDirectory();
  const named = useIssuers(leaves);

  // Any bureau can record a licence for an issuer without an owner, so such a one never stands beside a real one.
  const owned = named.filter((issuer) => ownerOf(issuer, bureaus) !== undefined);
  const issuers = owned.length > 0 ? owned : named;

  return (
    <>
      {issuers.map((issuer) => (
        <FoundState key={issuer} issuer={issuer} number={number} isOneOfSeveral={issuers.length > 1} />
      ))}
    </>
  );
}

function History({ number, showsStates }: { number: string; showsStates: boolean }): JSX.Element {
  const text = useText(RECORD_TEXT);
  const ledger = useLedger();
  const search = useSearch((options) =>
    askInParts(ledger, create(QuestionSchema, { licences: [number] }), options),
  );
  const found = (search.load.state === "ready" ? search.load.value?.leaves : undefined) ?? [];

  return (
    <Viewed leaves={found}>
      {showsStates && <FoundStates number={number} leaves={found} />}
      <Card title={text.timeline}>
        <SearchOutcome search={search} isImplied>
          {({ leaves }) => leaves.length > 0 && <Timelines leaves={leaves} />}
        </SearchOutcome>
      </Card>
    </Viewed>
  );
}

function Checked({ number, issuer }: { number: string; issuer: string }): JSX.Element {
  const load = useLoad((signal) => readLicence(issuer, number, signal));

  return (
    <>
      <CheckForm number={number} issuer={issuer} />
      <Loaded load={load}>
        {(state) => (
          <>
            <LicenceCard state={state} />
            <History number={state.number} showsStates={false} />
          </>
        )}
      </Loaded>
    </>
  );
}

/** `issuer` is what somebody has typed. A link from a record has none, and its number is spelled as there. */
export function LicencePage({ number, issuer }: { number: string; issuer: string | null }): JSX.Element {
  return (
    <>
      <Title text={useText(LICENCE_TEXT).licence(printedNumber(number))} />
      {issuer ? <Checked number={number} issuer={issuer} /> : <History number={number} showsStates />}
    </>
  );
}
