// What the console's staff can do about one of their bureau's grants.

import type { JSX } from "preact";

import { ACTION_TEXT } from "../../text/write";
import { Facts } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useActingBureau } from "../console/staff";
import type { Grant, Item } from "../generated/json";
import { PartyFact } from "../sharing/facts";
import { DataSets } from "../sharing/inline";
import { WriteButton } from "../write/host";

export function GrantActions({ grant, items }: { grant: Grant; items: readonly Item[] }): JSX.Element | null {
  const text = useText(ACTION_TEXT);
  const mayAmend = useActingBureau("approver") === grant.provider_bureau;
  const mayStop = useActingBureau("grantor") === grant.provider_bureau;
  if (grant.state === "revoked") return null;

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
  const steps = [grant.state === "suspended" ? "resume" : "suspend", "revoke"] as const;

  return (
    <div class="actions write-actions">
      {mayAmend && (
        <WriteButton
          label={text.amend}
          target={{ route: "amend", ...shown }}
          terms={grant.scheduled_terms ?? grant.terms}
          items={items}
          subject={subject}
        />
      )}
      {mayStop &&
        steps.map((route) => (
          <WriteButton
            key={route}
            label={text[route]}
            target={route === "resume" ? { route, ...shown } : { route, grant: grant.leaf }}
            items={items}
            subject={subject}
          />
        ))}
    </div>
  );
}
