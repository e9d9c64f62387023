// The form for an application, a grant or an amendment.

import type { JSX } from "preact";

import { FORM_TEXT } from "../../text/forms";
import { SCHEMA_TEXT } from "../../text/schema";
import { Quoted } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { dayOrMinute } from "../../ui/time";
import type { Item } from "../generated/json";
import { realEdits } from "./edits";
import { Checkbox, DayField, Options, TextField } from "./inputs";
import { ActingPartyField, GranteeField } from "./party-field";
import type { Editing, Task } from "./task";
import { typedTerms } from "./values";
import type { TypedTerms } from "./values";

interface ItemsProps {
  offered: readonly Item[];
  chosen: TypedTerms["items"];
  choose: (items: TypedTerms["items"]) => void;
}

function ItemChoice({ offered, chosen, choose }: ItemsProps): JSX.Element {
  const text = useText(FORM_TEXT);
  const { field } = useText(SCHEMA_TEXT);

  const box = ({ code, name }: Item, codes: readonly string[]): JSX.Element => (
    <Checkbox
      key={code}
      isChecked={codes.includes(code)}
      check={(isChecked) => choose(isChecked ? [...codes, code] : codes.filter((each) => each !== code))}
    >
      <Quoted text={name || code} />
    </Checkbox>
  );

  return (
    <div>
      <Options
        name={field("items")}
        options={text.itemChoices}
        chosen={chosen ? "some" : "all"}
        choose={(choice) => choose(choice === "all" ? null : [])}
      />
      {chosen && <div class="items">{offered.map((item) => box(item, chosen))}</div>}
    </div>
  );
}

export function TermsFields({ task, draft, change }: Editing & { task: Task }): JSX.Element {
  const text = useText(FORM_TEXT);
  const { field } = useText(SCHEMA_TEXT);
  const { route } = task.target;

  const opened = typedTerms(task.terms);
  const typed = { ...opened, ...draft.terms };
  const edit = (edits: Partial<TypedTerms>): void =>
    change({ terms: realEdits({ ...draft.terms, ...edits }, opened) });

  // The terms may name items that the entry does not list.
  const listed = task.items ?? [];
  const unlisted = (task.terms?.items ?? []).filter((code) => !listed.some((item) => item.code === code));
  const offered = [...listed, ...unlisted.map((code) => ({ code, name: "" }))];

  const earliestMs = task.offer?.earliest_ms;
  const isApplication = route === "apply";
  return (
    <>
      {isApplication && (
        <ActingPartyField name={field("applicant")} task={task} draft={draft} change={change} />
      )}
      {route === "grant" && <GranteeField name={field("grantee")} draft={draft} change={change} />}
      {offered.length > 0 && (
        <ItemChoice offered={offered} chosen={typed.items} choose={(items) => edit({ items })} />
      )}
      <TextField
        name={field("purposes")}
        hint={isApplication ? text.purposesHint : text.grantedPurposesHint}
        rows={2}
        value={typed.purposes}
        edit={(purposes) => edit({ purposes })}
      />
      <TextField name={field("legal_basis")} value={typed.basis} edit={(basis) => edit({ basis })} />
      <div class="fields">
        {route === "amend" ? (
          <DayField
            name={text.effective}
            hint={earliestMs ? text.afterScheduledHint(dayOrMinute(earliestMs, 0)) : text.effectiveHint}
            value={draft.effective ?? ""}
            edit={(effective) => change({ effective })}
          />
        ) : (
          <DayField
            name={text.firstDay}
            hint={text.firstDayHint}
            value={typed.from}
            edit={(from) => edit({ from })}
          />
        )}
        <DayField
          name={text.lastDay}
          hint={text.lastDayHint}
          value={typed.until}
          edit={(until) => edit({ until })}
        />
        {!isApplication && (
          <TextField
            name={text.quota}
            hint={text.quotaHint}
            value={typed.quota}
            edit={(quota) => edit({ quota })}
          />
        )}
      </div>
      {!isApplication && (
        <Checkbox isChecked={typed.isOnwardAllowed} check={(isOnwardAllowed) => edit({ isOnwardAllowed })}>
          {text.onward}
        </Checkbox>
      )}
    </>
  );
}
