// What the console's staff can do about one of their bureau's grants.

import type { JSX } from "preact";

import { ACTION_TEXT } from "../../text/write";
import { Facts } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import type { Grant, Item } from "../generated/json";
import { PartyFact } from "../sharing/facts";
import { DataSets } from "../sharing/inline";
import { OfferedActions } from "../write/offers";

export function GrantActions({ grant, items }: { grant: Grant; items: readonly Item[] }): JSX.Element {
  const text = useText(ACTION_TEXT);

  const subject = (
    <div class="draft-record">
      <h3>
        <DataSets codes={grant.terms.data_sets} />
      </h3>
      <Facts>
        <PartyFact field="grantee" name={grant.terms.grantee} />
      </Facts>
    </div>
  );
  const shown = { grant: grant.leaf, seen: grant.last_leaf };
  const terms = grant.scheduled_terms ?? grant.terms;

  return (
    <OfferedActions
      actions={[
        { label: text.amend, target: { route: "amend", ...shown }, terms, items, subject },
        { label: text.suspend, target: { route: "suspend", grant: grant.leaf }, items, subject },
        { label: text.resume, target: { route: "resume", ...shown }, items, subject },
        { label: text.revoke, target: { route: "revoke", grant: grant.leaf }, items, subject },
      ]}
    />
  );
}
