// A grant's present state, which the local program decides.

import type { JSX } from "preact";

import { REVIEW_TEXT } from "../../text/review";
import { SCHEMA_TEXT } from "../../text/schema";
import { SHARING_TEXT } from "../../text/sharing";
import { Fill } from "../../ui/inline";
import { Fact } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Status } from "../../ui/status";
import type { Tone } from "../../ui/status";
import { dayOrMinute } from "../../ui/time";
import type { Grant, GrantAtRisk, GrantState, Risk } from "../generated/json";
import { SIDES } from "../reports/report";
import { DataSets } from "../sharing/inline";

export const GRANT_TONES: Readonly<Record<GrantState, Tone>> = {
  "in force": "good",
  "partly in force": "warning",
  "not yet": "plain",
  suspended: "warning",
  expired: "plain",
  revoked: "bad",
  "not shared": "bad",
  "quota spent": "bad",
  "not known": "plain",
};

export function Unshared({ codes }: { codes: readonly string[] }): JSX.Element {
  return <Fill text={useText(SHARING_TEXT).unshared} values={{ dataSets: <DataSets codes={codes} /> }} />;
}

export function RiskLine({ risk, grant }: { risk: Risk; grant: Grant | GrantAtRisk }): JSX.Element {
  const text = useText(SHARING_TEXT);
  const { provider = 0, consumer = 0 } = grant.rows_used ?? {};

  switch (risk) {
    case "not_shared":
      return <Unshared codes={grant.unshared} />;
    case "quota_spent":
    case "quota_low":
      return <>{text.quotaUsed(Math.max(provider, consumer), grant.terms.quota_rows)}</>;
    case "ending":
      return <>{text.lastsUntil(dayOrMinute(grant.ends_at_ms ?? 0, 1))}</>;
  }
}

export function StateCell({ grant }: { grant: Grant }): JSX.Element {
  const { states } = useText(REVIEW_TEXT);

  return (
    <div class="lines">
      <Status tone={GRANT_TONES[grant.state]}>{states[grant.state]}</Status>
      {grant.risks.map((risk) => (
        <span key={risk} class="muted">
          <RiskLine risk={risk} grant={grant} />
        </span>
      ))}
    </div>
  );
}

export function RowsUsedFacts({ grant: { rows_used, terms } }: { grant: Grant }): JSX.Element {
  const text = useText(REVIEW_TEXT);
  const { field } = useText(SCHEMA_TEXT);

  return (
    <>
      {SIDES.map((side) => (
        <Fact key={side} name={`${text.rows} / ${field(side)}`}>
          {rows_used ? text.used(rows_used[side], terms.quota_rows) : text.notCounted}
        </Fact>
      ))}
    </>
  );
}
