// One grant: its present state, its history, and then its uses.

import { create } from "@bufbuild/protobuf";
import type { JSX } from "preact";

import { QuestionSchema } from "../../gen/muniment/v1/answer_pb";
import { Kind } from "../../gen/muniment/v1/verdict_pb";
import { COMMON_TEXT } from "../../text/common";
import { RECORD_TEXT } from "../../text/record";
import { REVIEW_TEXT } from "../../text/review";
import { SHARING_TEXT } from "../../text/sharing";
import { Card, Facts, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { startOfDay } from "../../ui/time";
import { useLoad } from "../../ui/use-load";
import { useIsDepartment } from "../console/staff";
import { ifNotFound } from "../data/api";
import { useLedger } from "../data/ledger";
import { askInParts } from "../data/merged";
import { useSearch } from "../data/use-search";
import type { Event, Grant, Item } from "../generated/json";
import { Loaded } from "../loaded";
import { Timeline } from "../pages/timeline";
import { PendingCards } from "../pending/card";
import { targetHref, thingHref } from "../route";
import { SearchOutcome } from "../search/outcome";
import { TermsFacts } from "../sharing/facts";
import { EventLine, HistoryCard } from "../sharing/history";
import { readGrants, readItems } from "../sharing/things";
import { Viewed } from "../views/viewed";
import { GrantActions } from "./actions";
import { GRANT_TONES, RiskLine, RowsUsedFacts } from "./state";

const GRANT: number = Kind.AUTHORISATION_GRANTED;
const USES = [
  Kind.ACCESS_EXECUTED,
  Kind.DATA_DELIVERED,
  Kind.DELIVERY_ACKNOWLEDGED,
  Kind.LICENCE_USED,
  Kind.USAGE_REPORTED,
  Kind.ONWARD_TRANSFER_CONSENTED,
  Kind.DATA_RECALLED,
  Kind.DATA_DESTROYED,
];
/** A much used grant has too many uses to verify at each visit. */
const RECENT_DAYS = 31;

function StateCard({ grant, items }: { grant: Grant; items: readonly Item[] }): JSX.Element {
  const text = useText(SHARING_TEXT);
  const { states } = useText(REVIEW_TEXT);

  const isInEffect = ({ effective_ms }: Event): boolean => (effective_ms ?? 0) <= grant.now_ms;
  const cause = grant.history.findLast((event) => event.action === grant.state && isInEffect(event));

  return (
    <Card title={text.now}>
      <Notice tone={GRANT_TONES[grant.state]} title={states[grant.state]} isState>
        {[...(cause ? [cause] : []), ...grant.pending].map((event) => (
          <p key={event.leaf}>
            <EventLine event={event} />
          </p>
        ))}
        {grant.risks.map((risk) => (
          <p key={risk}>
            <RiskLine risk={risk} grant={grant} />
          </p>
        ))}
        {grant.confidential && (
          <p>
            <b class="confidential">{text.confidential}</b>
          </p>
        )}
      </Notice>
      <Facts>
        <TermsFacts of={grant.terms} items={items} />
        <RowsUsedFacts grant={grant} />
      </Facts>
      {grant.scheduled_terms && (
        <details>
          <summary>{text.scheduledTerms}</summary>
          <Facts>
            <TermsFacts of={grant.scheduled_terms} items={items} />
          </Facts>
        </details>
      )}
      {grant.application !== null && (
        <p>
          <a href={thingHref("application", grant.application)}>{text.toApplication}</a>
        </p>
      )}
      <GrantActions grant={grant} items={items} />
    </Card>
  );
}

function UsesCard({ index, isAll }: { index: bigint; isAll: boolean }): JSX.Element {
  const text = useText(SHARING_TEXT);
  const ledger = useLedger();

  const recent = { fromMs: BigInt(startOfDay(Date.now(), -RECENT_DAYS)) };
  const question = create(QuestionSchema, {
    authorisations: [index],
    kinds: USES,
    occurred: isAll ? undefined : recent,
  });
  const search = useSearch((options) => askInParts(ledger, question, options));

  const toAll = <a href={`${thingHref("authorisation", String(index))}?uses=all`}>{text.showAllUses}</a>;
  return (
    <Card title={isAll ? text.allUses : text.recentUses(RECENT_DAYS)} aside={!isAll && toAll}>
      <SearchOutcome search={search} isImplied>
        {({ leaves }) =>
          leaves.length > 0 && (
            <Viewed leaves={leaves}>
              <Timeline leaves={leaves} />
            </Viewed>
          )
        }
      </SearchOutcome>
    </Card>
  );
}

/** A record can cite any number, by mistake too. */
function NoGrant({ index }: { index: bigint }): JSX.Element {
  const text = useText(SHARING_TEXT);
  const common = useText(COMMON_TEXT);
  const ledger = useLedger();
  const load = useLoad((signal) => ledger.receipt(index, signal).catch(ifNotFound));
  const withheld = useIsDepartment() ? text.outsideDepartment : text.othersGrant;

  return (
    <Loaded load={load}>
      {(receipt) => (
        <Notice tone="plain" title={receipt?.leaf.stub.kind === GRANT ? withheld : text.notGrant}>
          {receipt && <a href={targetHref("record", String(index))}>{common.recordNumber(index)}</a>}
        </Notice>
      )}
    </Loaded>
  );
}

export function GrantPage({ index, params }: { index: bigint; params: URLSearchParams }): JSX.Element {
  const load = useLoad(async (signal) => {
    const { grants } = await readGrants({ leaf: Number(index) }, signal);
    const [grant] = grants;
    return { grant, items: await readItems(grant?.terms.data_sets ?? [], signal) };
  });

  return (
    <>
      <Title text={useText(RECORD_TEXT).authorisation(index)} />
      <Loaded load={load}>
        {({ grant, items }) =>
          grant ? (
            <>
              <PendingCards grant={grant.leaf} />
              <StateCard grant={grant} items={items} />
              <HistoryCard events={grant.history} />
              <UsesCard index={index} isAll={params.has("uses")} />
            </>
          ) : (
            <NoGrant index={index} />
          )
        }
      </Loaded>
    </>
  );
}
