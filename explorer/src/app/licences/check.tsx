// The page that checks a licence's number.

import { create } from "@bufbuild/protobuf";
import type { JSX } from "preact";
import { useId } from "preact/hooks";

import { QuestionSchema } from "../../gen/muniment/v1/answer_pb";
import { Kind } from "../../gen/muniment/v1/verdict_pb";
import { LICENCE_TEXT } from "../../text/licence";
import { SCHEMA_TEXT } from "../../text/schema";
import { SHELL_TEXT } from "../../text/shell";
import { KindOrAct } from "../../ui/act";
import { Named, Quoted } from "../../ui/inline";
import { Card, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Paged, Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { localDate, startOfDay } from "../../ui/time";
import { useLoad } from "../../ui/use-load";
import { actOf, effectiveMs } from "../../verifier";
import type { Leaf } from "../../verifier";
import { ask } from "../data/answer";
import { useDirectory } from "../data/directory";
import { useLedger } from "../data/ledger";
import { Loaded } from "../loaded";
import { pageHref, targetHref } from "../route";
import { AddressForm } from "../search/address-form";
import { printedNumber } from "./state";

const DECISIONS = [Kind.LICENCE_ISSUED, Kind.LICENCE_CHANGED, Kind.LICENCE_SUSPENDED, Kind.LICENCE_REVOKED];
const RECENT_DAYS = 7;
/** An import can bring a million, so the list stops early. */
const LISTED_MAX = 200;

export function CheckForm({ number = "", issuer = "" }: { number?: string; issuer?: string }): JSX.Element {
  const text = useText(LICENCE_TEXT);
  const { field } = useText(SCHEMA_TEXT);
  const { parties } = useDirectory();
  const listId = useId();

  const hrefOf = (data: FormData): string => {
    const typed = (name: string): string => (data.get(name) as string).trim();
    return pageHref(`licence/${encodeURIComponent(typed("number"))}`, { issuer: typed("issuer") });
  };

  // A title that several parties have names none of them.
  const counts = new Map<string, number>();
  for (const { title } of parties) counts.set(title, (counts.get(title) ?? 0) + 1);

  return (
    <AddressForm class="card screen-only" hrefOf={hrefOf}>
      <div class="fields">
        <label class="field">
          <span class="field-name">{text.number}</span>
          <input
            name="number"
            required
            pattern=".*\S.*"
            spellcheck={false}
            autocomplete="off"
            defaultValue={number}
          />
        </label>
        <label class="field">
          <span class="field-name">{field("issuer")}</span>
          <input
            name="issuer"
            required
            pattern=".*\S.*"
            list={listId}
            autocomplete="off"
            defaultValue={issuer}
          />
        </label>
        <button type="submit" class="primary">
          {text.check}
        </button>
      </div>
      <datalist id={listId}>
        {parties.map(({ name, title }) =>
          title && counts.get(title) === 1 ? (
            <option key={name} value={title} />
          ) : (
            <option key={name} value={name} label={title || undefined} />
          ),
        )}
      </datalist>
    </AddressForm>
  );
}

interface Decision {
  readonly leaf: Leaf;
  readonly licence: string;
  readonly issuer: string;
}

function decisionsIn(leaves: readonly Leaf[]): Decision[] {
  return leaves.flatMap((leaf) => {
    const body = leaf.record?.body.value;
    return body && "licence" in body && "issuer" in body
      ? { leaf, licence: body.licence, issuer: body.issuer }
      : [];
  });
}

/** When a decision takes effect, which is never before it is recorded. */
function startMs(leaf: Leaf): bigint {
  const body = leaf.record?.body;
  let statedMs = effectiveMs(leaf);

  if (body?.case === "licenceIssued") statedMs = body.value.valid?.fromMs;
  if (body?.case === "licenceSuspended") {
    const { period } = body.value;
    statedMs = actOf(leaf) === "resumed" ? period?.toMs : period?.fromMs;
  }

  const { acceptedAtMs } = leaf.stub;
  return statedMs !== undefined && statedMs > acceptedAtMs ? statedMs : acceptedAtMs;
}

function RecentCard({ bureau }: { bureau: number }): JSX.Element {
  const text = useText(LICENCE_TEXT);
  const { field } = useText(SCHEMA_TEXT);
  const ledger = useLedger();

  const accepted = { fromMs: BigInt(startOfDay(Date.now(), -RECENT_DAYS)) };
  const scope = ledger.context.acts_for ?? [];
  const providers = scope.some((entry) => entry.endsWith("*")) ? [] : [...scope];
  const question = create(QuestionSchema, { kinds: DECISIONS, submitters: [bureau], providers, accepted });
  const load = useLoad((signal) => ask(ledger, question, { signal, unproven: true, matchesMax: LISTED_MAX }));

  const columns: Column<Decision>[] = [
    {
      name: field("licence"),
      cell: ({ licence }) => (
        <a href={targetHref("licence", licence)}>
          <Quoted text={printedNumber(licence)} />
        </a>
      ),
    },
    { name: field("issuer"), cell: ({ issuer }) => <Named kind="party" name={issuer} /> },
    { name: text.change, cell: ({ leaf }) => <KindOrAct leaf={leaf} /> },
    {
      name: text.day,
      cell: ({ leaf }) => <span class="time">{localDate(Number(startMs(leaf)))}</span>,
    },
  ];

  return (
    <Card title={text.recent(RECENT_DAYS)}>
      <Loaded load={load}>
        {({ leaves, gap }) => (
          <>
            {gap === "limit" && <p>{text.tooMany(leaves.length)}</p>}
            {decisionsIn(leaves).length === 0 ? (
              <p class="empty">{text.noneRecent}</p>
            ) : (
              <Paged items={decisionsIn(leaves).reverse()} size={10}>
                {(page) => <Table columns={columns} rows={page} rowKey={({ leaf }) => leaf.index} />}
              </Paged>
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}

export function LicencesPage(): JSX.Element {
  const text = useText(LICENCE_TEXT);
  const own = useLedger().context.bureau;

  return (
    <>
      <Title text={useText(SHELL_TEXT).pages.licences}>{text.lead}</Title>
      <CheckForm />
      {own !== null && <RecentCard bureau={own} />}
    </>
  );
}
