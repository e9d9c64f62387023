import type { JSX } from "preact";

import { CASES_TEXT } from "../../text/cases";
import { SCHEMA_TEXT } from "../../text/schema";
import { SHARING_TEXT } from "../../text/sharing";
import { SHELL_TEXT } from "../../text/shell";
import { ACTION_TEXT } from "../../text/write";
import { Named, Quoted } from "../../ui/inline";
import { Card, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Paged, Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { useLoad } from "../../ui/use-load";
import { callLocal } from "../data/api";
import type { Catalogue, Entry } from "../generated/json";
import { Loaded } from "../loaded";
import { thingHref } from "../route";
import { BureauChoice, readBureau } from "../search/bureau-choice";
import { RouteForm } from "../search/inputs";
import { IncompleteNotice } from "../sharing/inline";
import { OfferedActions } from "../write/offers";

function Entries({ found }: { found: Catalogue }): JSX.Element {
  const text = useText(SHARING_TEXT);
  const { field } = useText(SCHEMA_TEXT);

  const columns: Column<Entry>[] = [
    {
      name: field("data_set"),
      cell: ({ data_set, title }) => (
        <a href={thingHref("data-set", data_set)}>
          <Quoted text={title} />
        </a>
      ),
    },
    { name: field("provider"), cell: ({ provider }) => <Named kind="party" name={provider} /> },
    {
      name: text.sharing,
      cell: ({ state, share_class }) =>
        state === "withdrawn" ? text.actions.withdrawn : text.shareClasses[share_class],
    },
  ];

  return (
    <Card title={field("data_sets")}>
      <IncompleteNotice of={found} />
      {found.has_more && <p>{text.moreEntries(found.entries.length)}</p>}
      {found.entries.length > 0 ? (
        <Paged items={found.entries} size={20}>
          {(page) => <Table columns={columns} rows={page} rowKey={({ leaf }) => leaf} />}
        </Paged>
      ) : (
        <p class="empty">{text.noEntries}</p>
      )}
      {!found.is_common && <p class="muted">{text.notCommon}</p>}
    </Card>
  );
}

export function CataloguePage({ params }: { params: URLSearchParams }): JSX.Element {
  const text = useText(SHARING_TEXT);
  const { pages } = useText(SHELL_TEXT);
  const { field } = useText(SCHEMA_TEXT);
  const { anyBureau } = useText(CASES_TEXT);
  const { publish } = useText(ACTION_TEXT);

  const words = params.get("text") ?? "";
  const withWithdrawn = params.has("withdrawn");
  const load = useLoad(async (signal) =>
    callLocal<Catalogue>(
      "catalogue",
      { text: words, provider: readBureau(params), with_closed: withWithdrawn },
      signal,
    ),
  );

  return (
    <>
      <div class="card-head">
        <Title text={pages.catalogue} />
        <OfferedActions actions={[{ label: publish, target: { route: "publish" }, subject: null }]} />
      </div>
      <RouteForm page="catalogue">
        <div class="fields">
          <label class="field">
            <span class="field-name">{text.words}</span>
            <input type="search" name="text" maxLength={80} defaultValue={words} />
          </label>
          <BureauChoice name={field("provider")} initial={params.get("bureau") ?? ""} none={anyBureau} />
          <button type="submit" class="primary">
            {pages.search}
          </button>
        </div>
        <label class="option">
          <input type="checkbox" name="withdrawn" defaultChecked={withWithdrawn} /> {text.withWithdrawn}
        </label>
      </RouteForm>
      <Loaded load={load}>{(found) => <Entries found={found} />}</Loaded>
    </>
  );
}
