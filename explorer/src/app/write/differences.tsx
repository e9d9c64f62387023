// What an amendment or an update changes: the values on the page, beside those in the prepared record.

import type { ComponentChildren, JSX } from "preact";

import type { Record as LedgerRecord } from "../../gen/muniment/v1/record_pb";
import { COMMON_TEXT } from "../../text/common";
import { SCHEMA_TEXT } from "../../text/schema";
import { SHARING_TEXT } from "../../text/sharing";
import { WRITE_TEXT } from "../../text/write";
import { Days, Quoted } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Table } from "../../ui/table";
import type { Item } from "../generated/json";
import { Texts } from "../sharing/inline";
import type { Description } from "../sharing/things";
import { descriptionOf, termsOf } from "./draft-terms";
import type { Task } from "./task";
import type { KnownTerms } from "./values";

interface Difference {
  readonly name: string;
  readonly before: ComponentChildren;
  readonly after: ComponentChildren;
}

/** One row if the values differ, and otherwise none. */
function compare<T>(name: string, before: T, after: T, show: (value: T) => ComponentChildren): Difference[] {
  const isSame = JSON.stringify(before) === JSON.stringify(after);
  return isSame ? [] : [{ name, before: show(before), after: show(after) }];
}

function useFormats(): { typed: (text: string) => ComponentChildren; yesOrNo: (is: boolean) => string } {
  const { none, yes, no } = useText(COMMON_TEXT);

  return { typed: (text) => (text ? <Quoted text={text} /> : none), yesOrNo: (is) => (is ? yes : no) };
}

function DifferenceTable({ rows }: { rows: readonly Difference[] }): JSX.Element {
  const text = useText(WRITE_TEXT).differences;
  const columns = [
    { name: text.what, cell: ({ name }: Difference) => name },
    { name: text.before, cell: ({ before }: Difference) => before },
    { name: text.after, cell: ({ after }: Difference) => <b>{after}</b> },
  ];

  return (
    <div class="differences">
      <Table columns={columns} rows={rows} rowKey={({ name }) => name} />
    </div>
  );
}

interface Props<T> {
  before: T;
  after: T;
}

function TermsDifferences(props: Props<KnownTerms> & { items: readonly Item[] }): JSX.Element {
  const { before, after, items } = props;
  const text = useText(SHARING_TEXT);
  const { field } = useText(SCHEMA_TEXT);
  const { typed, yesOrNo } = useFormats();

  const itemName = (code: string): string => items.find((item) => item.code === code)?.name || code;
  const days = ({ period }: KnownTerms): [number, number] => [period.from_ms, period.to_ms];

  const rows = [
    ...compare(field("items"), before.items, after.items, (codes) => (
      <Texts texts={codes.map(itemName)} ifNone={text.allItems} />
    )),
    ...compare(field("purposes"), before.purposes, after.purposes, (purposes) => (
      <Texts texts={purposes} ifNone={text.anyPurpose} />
    )),
    ...compare(field("period"), days(before), days(after), ([from, to]) => <Days fromMs={from} toMs={to} />),
    ...compare(field("legal_basis"), before.basis, after.basis, typed),
    ...compare(text.quota, before.quota_rows ?? 0, after.quota_rows ?? 0, (quota) =>
      quota > 0 ? text.rows(quota) : text.noQuota,
    ),
    ...compare(text.onward, before.onward_allowed ?? false, after.onward_allowed ?? false, yesOrNo),
  ];
  return <DifferenceTable rows={rows} />;
}

function EntryDifferences({ before, after }: Props<Description>): JSX.Element {
  const text = useText(SHARING_TEXT);
  const { field } = useText(SCHEMA_TEXT);
  const { typed, yesOrNo } = useFormats();

  // An entry can have hundreds of items, so each one that differs gets its own row.
  const codes = new Set([...before.items, ...after.items].map(({ code }) => code));
  const listed = ({ items }: Description, code: string): string => {
    const item = items.find((each) => each.code === code);
    return item?.name ? `${item.name} (${code})` : (item?.code ?? "");
  };

  const rows = [
    ...compare(field("title"), before.title, after.title, typed),
    ...compare(text.sharing, before.share_class, after.share_class, (name) => text.shareClasses[name]),
    ...compare(field("condition"), before.condition, after.condition, typed),
    ...[...codes].flatMap((code) =>
      compare(`${field("items")}: ${code}`, listed(before, code), listed(after, code), typed),
    ),
    ...compare(field("personal_data"), before.personal_data, after.personal_data, yesOrNo),
  ];
  return <DifferenceTable rows={rows} />;
}

/** The console prepares such a record only if the page has the newest values. */
export function Differences({ task, record }: { task: Task; record: LedgerRecord }): JSX.Element | null {
  const { body } = record;

  if (body.case === "authorisationAmended" && body.value.terms && task.terms) {
    return (
      <TermsDifferences before={task.terms} after={termsOf(body.value.terms)} items={task.items ?? []} />
    );
  }
  if (body.case === "catalogueUpdated" && body.value.entry && task.entry) {
    return <EntryDifferences before={task.entry} after={descriptionOf(body.value.entry)} />;
  }
  return null;
}
