// A prepared entry, application or grant, in the words of its page.

import type { JSX } from "preact";

import { ShareClass } from "../../gen/muniment/v1/record_pb";
import type {
  AuthorisationGranted,
  CataloguePublished,
  Period as StatedPeriod,
  SharingApplied,
} from "../../gen/muniment/v1/record_pb";
import { SCHEMA_TEXT } from "../../text/schema";
import { Quoted } from "../../ui/inline";
import { Fact } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import type { Item, Period, Terms } from "../generated/json";
import { DescriptionFacts, TermsFacts, WishFacts } from "../sharing/facts";
import { SHARE_CLASSES } from "../sharing/things";
import type { Description } from "../sharing/things";

function periodOf(stated: StatedPeriod | undefined): Period {
  return { from_ms: Number(stated?.fromMs ?? 0), to_ms: Number(stated?.toMs ?? 0) };
}

export function descriptionOf(entry: CataloguePublished): Description {
  const share_class = SHARE_CLASSES.find((name) => ShareClass[name] === entry.shareClass) ?? "NOT_SHARED";
  return { ...entry, data_set: entry.dataSet, share_class, personal_data: entry.personalData };
}

export function termsOf(terms: AuthorisationGranted): Terms {
  return {
    ...terms,
    data_sets: terms.dataSets,
    basis: terms.legalBasis,
    period: periodOf(terms.valid),
    quota_rows: Number(terms.quotaRows),
    onward_allowed: terms.onwardAllowed,
  };
}

export function DraftEntry({ entry }: { entry: CataloguePublished }): JSX.Element {
  const { field } = useText(SCHEMA_TEXT);

  return (
    <>
      <Fact name={field("title")}>
        <Quoted text={entry.title} />
      </Fact>
      <DescriptionFacts of={descriptionOf(entry)} />
    </>
  );
}

export function DraftWish({ wish, items }: { wish: SharingApplied; items: readonly Item[] }): JSX.Element {
  const of = {
    ...wish,
    data_sets: wish.dataSets,
    period: periodOf(wish.period),
    rows_per_month: Number(wish.expectedRowsPerMonth),
  };
  return <WishFacts of={of} items={items} />;
}

export function DraftTerms({
  terms,
  items,
}: {
  terms: AuthorisationGranted;
  items: readonly Item[];
}): JSX.Element {
  return <TermsFacts of={termsOf(terms)} items={items} />;
}
