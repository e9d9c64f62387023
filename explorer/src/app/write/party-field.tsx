// A bureau or one of its departments, chosen from a list so that it cannot be mistyped.

import type { ComponentChildren, JSX } from "preact";

import { FORM_TEXT } from "../../text/forms";
import { useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { useDirectory } from "../data/directory";
import { Field, TextField } from "./inputs";
import type { Editing, Task } from "./task";

interface Props extends Editing {
  name: string;
}

function PartyOption({ code }: { code: string }): JSX.Element {
  const { titles } = useDirectory();
  return <option value={code}>{code.endsWith("*") ? code : titles.party(code) || code}</option>;
}

/** No list has the names under a prefix, so choosing a prefix asks for the full name. */
function PartyChoice({
  name,
  draft,
  change,
  children,
}: Props & { children: ComponentChildren }): JSX.Element {
  const text = useText(FORM_TEXT);
  const { party = "", partyName = "" } = draft;

  return (
    <>
      <Field name={name}>
        {(attributes) => (
          <select
            {...attributes}
            value={party}
            onChange={(event) => change({ party: event.currentTarget.value })}
          >
            {children}
          </select>
        )}
      </Field>
      {party.endsWith("*") && (
        <TextField
          name={text.fullName}
          hint={text.fullNameHint(party.slice(0, -1))}
          value={partyName}
          edit={(typed) => change({ partyName: typed })}
        />
      )}
    </>
  );
}

/** The provider or the applicant, among those that the console offers. */
export function ActingPartyField({ task, draft, ...props }: Props & { task: Task }): JSX.Element | null {
  const parties = task.offer?.parties ?? [];
  const [first] = parties;
  const { bureaus } = useDirectory();

  const isOnlyBureau = parties.length === 1 && bureaus.some(({ ownNames }) => ownNames.includes(first ?? ""));
  if (first === undefined || isOnlyBureau) return null;

  return (
    <PartyChoice {...props} draft={{ ...draft, party: draft.party ?? first }}>
      {parties.map((code) => (
        <PartyOption key={code} code={code} />
      ))}
    </PartyChoice>
  );
}

export function GranteeField(props: Props): JSX.Element {
  const text = useText(FORM_TEXT);
  const { bureaus } = useDirectory();
  const bureauName = useBureauName();

  return (
    <PartyChoice {...props}>
      <option value="">{text.choose}</option>
      {bureaus.map(({ bureau, parties }) => (
        <optgroup key={bureau} label={bureauName(bureau)}>
          <option value={bureau}>{bureauName(bureau)}</option>
          {parties.map(({ code }) => (
            <PartyOption key={code} code={code} />
          ))}
        </optgroup>
      ))}
    </PartyChoice>
  );
}
