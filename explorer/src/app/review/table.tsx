import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { RECORD_TEXT } from "../../text/record";
import { REVIEW_TEXT } from "../../text/review";
import { SCHEMA_TEXT } from "../../text/schema";
import { grouped } from "../../text/table";
import { Days, Fill, Joined, Named, Quoted } from "../../ui/inline";
import { Fact, Facts } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Status } from "../../ui/status";
import { Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { localDate } from "../../ui/time";
import { useLoad } from "../../ui/use-load";
import type { Item, Reviewed } from "../generated/json";
import { Unshared } from "../grants/state";
import { SIDES } from "../reports/report";
import type { Side } from "../reports/report";
import { targetHref } from "../route";
import { itemName, readItems } from "../sharing/things";
import { UNSTATED } from "./review";

function Day({ ms }: { ms: number }): JSX.Element {
  return <span class="time">{localDate(ms)}</span>;
}

function State({ grant: { leaf, state, unshared, marks } }: { grant: Reviewed }): JSX.Element {
  const [text, record] = [useText(REVIEW_TEXT), useText(RECORD_TEXT)];
  return (
    <div class="lines">
      <a href={targetHref("authorisation", String(leaf))}>{record.authorisation(BigInt(leaf))}</a>
      <span>{text.states[state]}</span>
      {unshared.length > 0 && (
        <span class="muted">
          <Unshared codes={unshared} />
        </span>
      )}
      {marks.map((mark) => (
        <Status tone="warning">{text.marks[mark]}</Status>
      ))}
    </div>
  );
}

/** Until the catalogue is read, or if it cannot be, items show their codes. */
function useItems({ data_sets, items }: Reviewed["terms"]): readonly Item[] {
  const load = useLoad((signal) => readItems(items.length > 0 ? data_sets : [], signal));
  return load.state === "ready" ? load.value : [];
}

function TermsInForce({ grant }: { grant: Reviewed }): JSX.Element {
  const { grantor, grantee, terms, ends_at_ms } = grant;
  const [text, common, { field }] = [useText(REVIEW_TEXT), useText(COMMON_TEXT), useText(SCHEMA_TEXT)];
  const items = useItems(terms);

  const list = (name: string, values: readonly string[]): JSX.Element | false =>
    values.length > 0 && (
      <Fact name={field(name)}>
        <Joined
          items={values.map((value) => (
            <Quoted text={value} />
          ))}
        />
      </Fact>
    );
  const values = {
    grantor: <Named kind="party" name={grantor} />,
    grantee: <Named kind="party" name={grantee} />,
    dataSets: (
      <Joined
        items={terms.data_sets.map((name) => (
          <Named kind="dataSet" name={name} />
        ))}
      />
    ),
  };
  return (
    <div class="lines">
      <span class="sentence">
        <Fill text={text.allows} values={values} />
      </span>
      <Facts>
        <Fact name={field("valid")}>
          <Days fromMs={terms.valid_from_ms} toMs={ends_at_ms ?? 0} />
        </Fact>
        {list("purposes", terms.purposes)}
        {list(
          "items",
          terms.items.map((code) => itemName(code, items)),
        )}
        {list("processor", terms.processor ? [terms.processor] : [])}
        {terms.onward_allowed && <Fact name={field("onward_allowed")}>{common.yes}</Fact>}
      </Facts>
      {terms.amended && <a href={targetHref("record", String(terms.leaf))}>{text.amendedBy(terms.leaf)}</a>}
      <Unstated grant={grant} />
    </div>
  );
}

/** Each side's count of the accesses that left out a value which the grant limits. */
function Unstated({ grant }: { grant: Reviewed }): JSX.Element {
  const text = useText(REVIEW_TEXT);
  const { field } = useText(SCHEMA_TEXT);
  const leftOut = UNSTATED.filter((value) => SIDES.some((side) => grant[side].unstated[value] > 0));

  return (
    <>
      {leftOut.map((value) => (
        <div key={value} role="group" aria-label={text.unstated[value]}>
          <b>{text.unstated[value]}</b>
          <Facts>
            {SIDES.map((side) => (
              <Fact key={side} name={field(side)}>
                {grouped(grant[side].unstated[value])}
              </Fact>
            ))}
          </Facts>
        </div>
      ))}
    </>
  );
}

export function GrantTable({ grants, days }: { grants: readonly Reviewed[]; days: number }): JSX.Element {
  const [text, { field }] = [useText(REVIEW_TEXT), useText(SCHEMA_TEXT)];
  const bySide = (value: (grant: Reviewed, side: Side) => JSX.Element | string) => (grant: Reviewed) => (
    <Facts>
      {SIDES.map((side) => (
        <Fact key={side} name={field(side)}>
          {value(grant, side)}
        </Fact>
      ))}
    </Facts>
  );
  const rows = (grant: Reviewed, side: Side): string => {
    const [used, quota] = [grant[side].rows, grant.terms.quota_rows];
    return used === null ? text.notCounted : text.used(used, quota);
  };
  const lastUse = (grant: Reviewed, side: Side): JSX.Element | string => {
    const use = grant[side].last_use;
    return use ? (
      <a href={targetHref("record", String(use.leaf))}>
        <Day ms={use.at_ms} />
      </a>
    ) : (
      text.noUse(days)
    );
  };
  const columns: Column<Reviewed>[] = [
    { name: field("authorisation"), cell: (grant) => <State grant={grant} /> },
    { name: text.terms, cell: (grant) => <TermsInForce grant={grant} />, isWide: true },
    { name: text.rows, cell: bySide(rows) },
    { name: text.lastUse(days), cell: bySide(lastUse) },
  ];
  return <Table columns={columns} rows={grants} rowKey={({ leaf }) => leaf} />;
}
