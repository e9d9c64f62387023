import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { FLAG_TEXT } from "../../text/flags";
import { SCHEMA_TEXT } from "../../text/schema";
import { SEARCH_TEXT } from "../../text/search";
import { SHELL_TEXT } from "../../text/shell";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import { FLAGS, KIND_NAMES } from "../../verifier";
import { useDirectory } from "../data/directory";
import { readDataSets } from "../data/known-names";
import { useLedger } from "../data/ledger";
import { pageHref } from "../route";
import { Option, PeriodInputs, Repeated, RouteForm } from "./inputs";
import type { FieldName, Form } from "./values";

const RARE_FIELDS: readonly (readonly [FieldName, Form])[] = [
  ["authorisation", "leaf"],
  ["licence", "identifier"],
  ["exchange", "text"],
  ["subject_tag", "digest"],
  ["holder_tag", "digest"],
  ["certificate", "digest"],
];

export function SearchForm({ params }: { params: URLSearchParams }): JSX.Element {
  const [text, common, shell] = [useText(SEARCH_TEXT), useText(COMMON_TEXT), useText(SHELL_TEXT)];
  const [schema, meanings] = [useText(SCHEMA_TEXT), useText(FLAG_TEXT)];
  const kinds = [...KIND_NAMES.values()].map((name) => [name, schema.kind(name)] as const);
  const flags = FLAGS.map(({ code }) => [code, `${code} ${meanings[code]}`] as const);
  const { bureaus, parties: names } = useDirectory();
  const ledger = useLedger();
  const catalogue = useLoad((signal) => readDataSets(ledger, signal));
  const dataSets = catalogue.state === "ready" ? catalogue.value : [];

  const submitters = bureaus.map(({ code, title }) => ({ name: code, title }));
  const parties = [
    ...bureaus.map(({ code, title }) => ({ name: code, title: text.wholeBureau(title || code) })),
    ...names,
  ];
  const hasRare =
    RARE_FIELDS.some(([name]) => params.has(name)) || params.has("accepted") || params.has("unproven");
  // A search without conditions needs a parameter too, to differ from the blank form.
  return (
    <RouteForm page="search" fixed={{ run: "1" }}>
      <div class="fields">
        <Repeated params={params} name="provider" values="party" offered={parties} />
        <Repeated params={params} name="consumer" values="party" offered={parties} />
        <Repeated params={params} name="data_set" values="dataSet" offered={dataSets} />
        <Repeated params={params} name="submitter" values="bureau" offered={submitters} />
        <Repeated params={params} name="kind" values={kinds} />
        <Repeated params={params} name="flag" values={[["any", common.anyFlag], ...flags]} />
        <PeriodInputs params={params} />
      </div>
      <details open={hasRare}>
        <summary>{text.moreFields}</summary>
        <div class="fields">
          {RARE_FIELDS.map(([name, form]) => (
            <Repeated key={name} params={params} name={name} values={form} />
          ))}
        </div>
        <Option params={params} name="accepted" />
        <Option params={params} name="unproven" />
      </details>
      <p class="actions">
        <button type="submit" class="primary">
          {shell.pages.search}
        </button>
        <a class="button" href={pageHref("search")}>
          {text.clear}
        </a>
        <span class="shortcuts">
          {text.shortcuts}
          <a href={pageHref("search", { flag: "any" })}>{text.flagged}</a>
          <a href={pageHref("search", { kind: "authorisation_granted" })}>{text.authorisations}</a>
          <a href={pageHref("search", { kind: "licence_issued" })}>{text.licences}</a>
        </span>
      </p>
    </RouteForm>
  );
}
