// The pages of an authorisation and of a licence.

import { create } from "@bufbuild/protobuf";
import type { JSX } from "preact";

import { QuestionSchema } from "../../gen/muniment/v1/answer_pb";
import { Kind } from "../../gen/muniment/v1/verdict_pb";
import { COMMON_TEXT } from "../../text/common";
import { RECORD_TEXT } from "../../text/record";
import { SCHEMA_TEXT } from "../../text/schema";
import { BodyRows } from "../../ui/fields";
import { Named, Quoted } from "../../ui/inline";
import { Card, Facts, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Sentence } from "../../ui/sentence";
import { Notice, Verified } from "../../ui/status";
import { useLoad } from "../../ui/use-load";
import type { Leaf } from "../../verifier";
import { useLedger } from "../data/ledger";
import { askInParts } from "../data/merged";
import type { MergedAnswer } from "../data/merged";
import { useSearch } from "../data/use-search";
import { Loaded } from "../loaded";
import { targetHref } from "../route";
import { SearchOutcome } from "../search/outcome";
import { ViewSource } from "../views/notes";
import { Viewed } from "../views/viewed";
import { GrantActions } from "./grant-actions";
import { Timeline } from "./timeline";

const GRANT: number = Kind.AUTHORISATION_GRANTED;

function GrantHistory({ grant }: { grant: Leaf }): JSX.Element {
  const [text, ledger] = [useText(RECORD_TEXT), useLedger()];
  const question = create(QuestionSchema, { authorisations: [grant.index] });
  const search = useSearch((options) => askInParts(ledger, question, options));
  return (
    <>
      <Card title={text.terms} aside={<Verified />}>
        <p class="statement">
          <Sentence leaf={grant} />
        </p>
        <Facts>
          <BodyRows leaf={grant} />
        </Facts>
        <GrantActions grant={grant} />
      </Card>
      <Card title={text.timeline}>
        <SearchOutcome search={search} first={grant}>
          {({ leaves, gap }) => (
            <Viewed leaves={[grant, ...leaves]}>
              <Timeline leaves={[grant, ...leaves]} isComplete={!gap} revocation="authorisationRevoked" />
              <ViewSource />
            </Viewed>
          )}
        </SearchOutcome>
      </Card>
    </>
  );
}

export function AuthorisationPage({ index }: { index: bigint }): JSX.Element {
  const [text, common, ledger] = [useText(RECORD_TEXT), useText(COMMON_TEXT), useLedger()];
  const load = useLoad((signal) => ledger.receipt(index, signal));
  const notGrant = (
    <Notice tone="warning" title={text.notGrant}>
      <a href={targetHref("record", String(index))}>{common.recordNumber(index)}</a>
    </Notice>
  );
  return (
    <>
      <Title text={text.authorisation(index)} />
      <Loaded load={load}>
        {({ leaf }) => (leaf.stub.kind === GRANT ? <GrantHistory grant={leaf} /> : notGrant)}
      </Loaded>
    </>
  );
}

function issuerOf({ record }: Leaf): string | undefined {
  return record?.body.value && "issuer" in record.body.value ? record.body.value.issuer : undefined;
}

/** A number names a licence only together with its issuer. A disclosure names no issuer, and is in each. */
function LicenceTimelines({ answer: { leaves, gap } }: { answer: MergedAnswer }): JSX.Element {
  const schema = useText(SCHEMA_TEXT);
  const named = new Set(leaves.flatMap((leaf) => issuerOf(leaf) ?? []));
  const issuers = named.size === 0 && leaves.length > 0 ? [undefined] : [...named];
  const timeline = (issuer: string | undefined): JSX.Element => (
    <div key={issuer} class="stack">
      {issuer && (
        <h3>
          {schema.field("issuer")} · <Named kind="party" name={issuer} />
        </h3>
      )}
      <Timeline
        leaves={leaves.filter((leaf) => (issuerOf(leaf) ?? issuer) === issuer)}
        isComplete={!gap}
        revocation="licenceRevoked"
      />
    </div>
  );
  return (
    <Viewed leaves={leaves}>
      {issuers.map(timeline)}
      {leaves.length > 0 && <ViewSource />}
    </Viewed>
  );
}

export function LicencePage({ licence }: { licence: string }): JSX.Element {
  const [text, ledger] = [useText(RECORD_TEXT), useLedger()];
  const search = useSearch((options) =>
    askInParts(ledger, create(QuestionSchema, { licences: [licence] }), options),
  );
  return (
    <>
      <Title text={text.licence}>
        <Quoted text={licence} />
      </Title>
      <Card title={text.timeline}>
        <SearchOutcome search={search}>{(answer) => <LicenceTimelines answer={answer} />}</SearchOutcome>
      </Card>
    </>
  );
}
