import type { JSX } from "preact";

import { FORM_TEXT } from "../../text/forms";
import { useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import type { BureauEntry } from "../data/bureaus";
import { useDirectory } from "../data/directory";
import { useLedger } from "../data/ledger";
import { Field } from "./inputs";
import type { Editing } from "./task";

/** A bureau or one of its departments, chosen from a list so that it cannot be mistyped. */
export function PartyField({
  name,
  isOwn,
  draft,
  change,
}: Editing & { name: string; isOwn?: boolean }): JSX.Element | null {
  const text = useText(FORM_TEXT);
  const { bureaus, titles } = useDirectory();
  const bureauName = useBureauName();
  const own = useLedger().context.bureau;

  const departments = ({ parties }: BureauEntry): JSX.Element[] =>
    parties
      .filter(({ code }) => !code.endsWith("*"))
      .map(({ code }) => (
        <option key={code} value={code}>
          {titles.party(code) || code}
        </option>
      ));

  const ofAny = (entry: BureauEntry): JSX.Element => (
    <optgroup key={entry.bureau} label={bureauName(entry.bureau)}>
      <option value={entry.bureau}>{bureauName(entry.bureau)}</option>
      {departments(entry)}
    </optgroup>
  );

  const ofOwn = bureaus.filter(({ bureau }) => bureau === own).flatMap(departments);
  if (isOwn && ofOwn.length === 0) return null;

  return (
    <Field name={name}>
      {(attributes) => (
        <select
          {...attributes}
          value={draft.party ?? ""}
          onChange={(event) => change({ party: event.currentTarget.value })}
        >
          <option value="">{isOwn && own !== null ? bureauName(own) : text.choose}</option>
          {isOwn ? ofOwn : bureaus.map(ofAny)}
        </select>
      )}
    </Field>
  );
}
