// What an entry, an application or a grant says. Pages and reviews share these rows.

import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { SCHEMA_TEXT } from "../../text/schema";
import { SHARING_TEXT } from "../../text/sharing";
import { grouped } from "../../text/table";
import { Days, Joined, Named, Quoted } from "../../ui/inline";
import { Fact } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import type { Item, Terms } from "../generated/json";
import { DataSetLinks, Texts } from "./inline";
import { itemName } from "./things";
import type { Description, Use, Wish } from "./things";

function TextFact({ name, text }: { name: string; text: string }): JSX.Element | null {
  if (!text) return null;

  return (
    <Fact name={name}>
      <Quoted text={text} />
    </Fact>
  );
}

export function PartyFact({ field, name }: { field: string; name: string }): JSX.Element | null {
  const schema = useText(SCHEMA_TEXT);
  if (!name) return null;

  return (
    <Fact name={schema.field(field)}>
      <Named kind="party" name={name} />
    </Fact>
  );
}

export function DescriptionFacts({ of }: { of: Description }): JSX.Element {
  const text = useText(SHARING_TEXT);
  const common = useText(COMMON_TEXT);
  const { field } = useText(SCHEMA_TEXT);

  const item = ({ code, name }: Item): JSX.Element => <Quoted text={name ? `${name} (${code})` : code} />;
  return (
    <>
      <PartyFact field="provider" name={of.provider} />
      <Fact name={text.sharing}>{text.shareClasses[of.share_class]}</Fact>
      <TextFact name={field("condition")} text={of.condition} />
      <Fact name={field("items")}>
        {of.items.length > 0 ? <Joined items={of.items.map(item)} /> : text.noItems}
      </Fact>
      <Fact name={field("personal_data")}>{of.personal_data ? common.yes : common.no}</Fact>
      <TextFact name={field("code")} text={of.data_set} />
    </>
  );
}

interface Props<T> {
  of: T;
  /** Gives the items their names. */
  items: readonly Item[];
}

function UseFacts({ of, items }: Props<Use>): JSX.Element {
  const text = useText(SHARING_TEXT);
  const { field } = useText(SCHEMA_TEXT);

  const names = of.items.map((code) => itemName(code, items));
  return (
    <>
      <Fact name={field("data_sets")}>
        <DataSetLinks codes={of.data_sets} />
      </Fact>
      <Fact name={field("items")}>
        <Texts texts={names} ifNone={text.allItems} />
      </Fact>
      <Fact name={field("purposes")}>
        <Texts texts={of.purposes} ifNone={text.anyPurpose} />
      </Fact>
      <Fact name={field("period")}>
        <Days fromMs={of.period.from_ms} toMs={of.period.to_ms} />
      </Fact>
      <TextFact name={field("legal_basis")} text={of.basis} />
    </>
  );
}

export function WishFacts({ of, items }: Props<Wish>): JSX.Element {
  const { field } = useText(SCHEMA_TEXT);

  return (
    <>
      <PartyFact field="applicant" name={of.applicant} />
      <UseFacts of={of} items={items} />
      <TextFact name={field("scenario")} text={of.scenario} />
      <TextFact name={field("scope")} text={of.scope} />
      {of.rows_per_month > 0 && (
        <Fact name={field("expected_rows_per_month")}>{grouped(of.rows_per_month)}</Fact>
      )}
    </>
  );
}

export function TermsFacts({ of, items }: Props<Terms>): JSX.Element {
  const text = useText(SHARING_TEXT);
  const common = useText(COMMON_TEXT);

  return (
    <>
      <PartyFact field="grantor" name={of.grantor} />
      <PartyFact field="grantee" name={of.grantee} />
      <PartyFact field="processor" name={of.processor} />
      <UseFacts of={of} items={items} />
      <Fact name={text.quota}>{of.quota_rows > 0 ? text.rows(of.quota_rows) : text.noQuota}</Fact>
      <Fact name={text.onward}>{of.onward_allowed ? common.yes : common.no}</Fact>
    </>
  );
}
