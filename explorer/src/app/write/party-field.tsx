import type { JSX } from "preact";
import { useEffect } from "preact/hooks";

import { FORM_TEXT } from "../../text/forms";
import { useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import type { BureauEntry } from "../data/bureaus";
import { exactOwnNames } from "../data/department";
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
  const { context } = useLedger();
  const own = context.bureau;

  // A department cannot act in its bureau's name, so its own is chosen from the start.
  const scoped = isOwn && context.acts_for !== null ? exactOwnNames(context, bureaus) : undefined;
  const initial = draft.party ? undefined : scoped?.[0];
  useEffect(() => {
    if (initial !== undefined) change({ party: initial });
  }, [initial]);

  const option = (code: string): JSX.Element => (
    <option key={code} value={code}>
      {titles.party(code) || code}
    </option>
  );
  const departments = ({ parties }: BureauEntry): JSX.Element[] =>
    parties.filter(({ code }) => !code.endsWith("*")).map(({ code }) => option(code));

  const ofAny = (entry: BureauEntry): JSX.Element => (
    <optgroup key={entry.bureau} label={bureauName(entry.bureau)}>
      <option value={entry.bureau}>{bureauName(entry.bureau)}</option>
      {departments(entry)}
    </optgroup>
  );

  const ofOwn = scoped?.map(option) ?? bureaus.filter(({ bureau }) => bureau === own).flatMap(departments);
  if (isOwn && ofOwn.length === 0) return null;

  return (
    <Field name={name}>
      {(attributes) => (
        <select
          {...attributes}
          value={draft.party ?? ""}
          onChange={(event) => change({ party: event.currentTarget.value })}
        >
          {!scoped && <option value="">{isOwn && own !== null ? bureauName(own) : text.choose}</option>}
          {isOwn ? ofOwn : bureaus.map(ofAny)}
        </select>
      )}
    </Field>
  );
}
