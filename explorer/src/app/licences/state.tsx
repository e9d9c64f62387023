// A licence's present state, as the local program gives it.

import type { JSX } from "preact";

import { LICENCE_TEXT } from "../../text/licence";
import { SCHEMA_TEXT } from "../../text/schema";
import { Days, Quoted } from "../../ui/inline";
import { Card, Fact, Facts } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import type { Tone } from "../../ui/status";
import { dayOrMinute } from "../../ui/time";
import { callLocal } from "../data/api";
import { useDirectory } from "../data/directory";
import type { LicenceState, LicenceStateName, LicenceTerm } from "../generated/json";
import { PartyFact } from "../sharing/facts";

const TONES: Record<LicenceStateName, Tone> = {
  valid: "good",
  consent_missing: "warning",
  not_yet_valid: "bad",
  expired: "bad",
  suspended: "bad",
  revoked: "bad",
  unknown: "warning",
  cannot_tell: "warning",
};

export function readLicence(issuer: string, number: string, signal: AbortSignal): Promise<LicenceState> {
  return callLocal("licence", { issuer, number }, signal);
}

/** A number as the document has it. Records give a plain one the scheme `licence`, and escape some characters. */
export function printedNumber(number: string): string {
  if (!number.startsWith("licence:")) return number;

  try {
    return decodeURIComponent(number.slice("licence:".length));
  } catch {
    return number;
  }
}

function TermFacts({ term }: { term: LicenceTerm }): JSX.Element {
  const text = useText(LICENCE_TEXT);
  const { field } = useText(SCHEMA_TEXT);

  return (
    <>
      <Fact name={field("type")}>
        <Quoted text={term.type} />
      </Fact>
      <Fact name={field("valid")}>
        <Days fromMs={term.period.from_ms} toMs={term.period.to_ms} />
      </Fact>
      {term.suspensions.map(({ from_ms, to_ms }) => (
        <Fact key={from_ms} name={text.suspended}>
          <Days fromMs={from_ms} toMs={to_ms} />
        </Fact>
      ))}
      {term.revoked_from_ms !== null && (
        <Fact name={text.revokedFrom}>{dayOrMinute(term.revoked_from_ms, 0)}</Fact>
      )}
      {term.consent_required && <Fact name={text.consent}>{text.needsConsent}</Fact>}
    </>
  );
}

export function LicenceCard({
  state,
  isOneOfSeveral,
}: {
  state: LicenceState;
  isOneOfSeveral?: boolean;
}): JSX.Element {
  const text = useText(LICENCE_TEXT);
  const { titles } = useDirectory();
  const [title, advice] = text.states[state.state];

  return (
    <Card title={isOneOfSeveral ? `${text.now} · ${titles.party(state.issuer) || state.issuer}` : text.now}>
      <Notice tone={TONES[state.state]} title={title} isState>
        <p>{advice}</p>
      </Notice>
      {!state.has_owner && <Notice tone="warning" title={text.noOwner} />}
      <Facts>
        <PartyFact field="issuer" name={state.issuer} />
        {state.terms?.map((term) => (
          <TermFacts key={term.period.from_ms} term={term} />
        ))}
      </Facts>
      {state.terms === null && <p class="muted">{text.termsWithheld}</p>}
    </Card>
  );
}
