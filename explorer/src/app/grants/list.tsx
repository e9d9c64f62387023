import type { JSX } from "preact";

import { SCHEMA_TEXT } from "../../text/schema";
import { SHARING_TEXT } from "../../text/sharing";
import { Days, Named } from "../../ui/inline";
import { Card, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Paged, Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { useLoad } from "../../ui/use-load";
import { useLedger } from "../data/ledger";
import { FilterButtons, useFilter } from "../filter";
import type { Grant } from "../generated/json";
import { Loaded } from "../loaded";
import type { Side } from "../reports/report";
import { pageHref, thingHref } from "../route";
import { DataSets, IncompleteNotice, Texts } from "../sharing/inline";
import { readGrants } from "../sharing/things";
import { useOffers } from "../write/offers";
import { StateCell } from "./state";

const FILTERS = ["current", "suspended", "ended"] as const;
type Filter = (typeof FILTERS)[number];

function filterOf({ has_ended, state }: Grant): Filter {
  if (has_ended) return "ended";
  return state === "suspended" ? "suspended" : "current";
}

/** The newest first. */
export function GrantTable({
  grants,
  party,
}: {
  grants: readonly Grant[];
  party: "grantor" | "grantee";
}): JSX.Element {
  const text = useText(SHARING_TEXT);
  const { field } = useText(SCHEMA_TEXT);
  if (grants.length === 0) return <p class="empty">{text.noGrants}</p>;

  const columns: Column<Grant>[] = [
    {
      name: text.grant,
      cell: ({ leaf, terms }) => (
        <a href={thingHref("authorisation", leaf)}>
          <DataSets codes={terms.data_sets} />
        </a>
      ),
    },
    { name: field(party), cell: ({ terms }) => <Named kind="party" name={terms[party]} /> },
    {
      name: field("purposes"),
      cell: ({ terms }) => <Texts texts={terms.purposes} ifNone={text.anyPurpose} />,
    },
    {
      name: field("period"),
      cell: ({ terms: { period } }) => <Days fromMs={period.from_ms} toMs={period.to_ms} />,
    },
    { name: text.state, cell: (grant) => <StateCell grant={grant} /> },
  ];

  return (
    <Paged items={[...grants].reverse()} size={20} pagerName={text.grants}>
      {(page) => <Table columns={columns} rows={page} rowKey={({ leaf }) => leaf} />}
    </Paged>
  );
}

/** The grants that the bureau has given as provider, or holds as consumer. */
export function GrantsPage({ side, params }: { side: Side; params: URLSearchParams }): JSX.Element {
  const text = useText(SHARING_TEXT);
  const own = useLedger().context.bureau ?? undefined;

  // Whoever can publish a data set can grant it.
  const publishing = useOffers([{ route: "publish" }]);
  const mayGrant = publishing.state === "ready" && Boolean(publishing.value[0]);

  const isGiven = side === "provider";
  const [filter, choose] = useFilter(params, "state", FILTERS);
  const load = useLoad((signal) => readGrants({ [side]: own }, signal));

  const list = (grants: readonly Grant[]): JSX.Element => {
    const inState = (state: Filter): Grant[] => grants.filter((grant) => filterOf(grant) === state);
    return (
      <Card title={text.grants}>
        <FilterButtons
          filters={FILTERS}
          names={text.grantFilters}
          count={(state) => inState(state).length}
          chosen={filter}
          choose={choose}
        />
        <GrantTable key={filter} grants={inState(filter)} party={isGiven ? "grantee" : "grantor"} />
      </Card>
    );
  };

  return (
    <>
      <div class="card-head">
        <Title text={isGiven ? text.given : text.held} />
        {isGiven && mayGrant && (
          <a class="button" href={pageHref("catalogue", { bureau: String(own) })}>
            {text.chooseToGrant}
          </a>
        )}
      </div>
      <Loaded load={load}>{(found) => [<IncompleteNotice of={found} />, list(found.grants)]}</Loaded>
    </>
  );
}
