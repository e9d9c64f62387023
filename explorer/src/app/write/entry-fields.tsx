// The form for a catalogue entry.

import type { JSX } from "preact";

import { FORM_TEXT } from "../../text/forms";
import { SCHEMA_TEXT } from "../../text/schema";
import { useText } from "../../ui/preferences";
import { realEdits } from "./edits";
import { Checkbox, Options, TextField } from "./inputs";
import { ActingPartyField } from "./party-field";
import type { Editing, Task } from "./task";
import { typedEntry } from "./values";
import type { TypedEntry } from "./values";

export function EntryFields({ task, draft, change }: Editing & { task: Task }): JSX.Element {
  const text = useText(FORM_TEXT);
  const { field } = useText(SCHEMA_TEXT);

  const opened = typedEntry(task.entry);
  const typed = { ...opened, ...draft.entry };
  const edit = (edits: Partial<TypedEntry>): void =>
    change({ entry: realEdits({ ...draft.entry, ...edits }, opened) });

  return (
    <>
      <TextField name={field("title")} value={typed.title} edit={(title) => edit({ title })} />
      {!task.entry && (
        <div class="fields">
          <TextField
            name={field("code")}
            hint={text.codeHint}
            value={draft.code ?? ""}
            edit={(code) => change({ code })}
          />
          <ActingPartyField name={field("provider")} task={task} draft={draft} change={change} />
        </div>
      )}
      <Options
        name={text.sharing}
        options={text.shareClasses}
        chosen={typed.shareClass}
        choose={(shareClass) => edit({ shareClass })}
      />
      <TextField
        name={field("condition")}
        value={typed.condition}
        edit={(condition) => edit({ condition })}
      />
      <TextField
        name={field("items")}
        hint={text.itemsHint}
        rows={4}
        value={typed.items}
        edit={(items) => edit({ items })}
      />
      <Checkbox isChecked={typed.hasPersonalData} check={(hasPersonalData) => edit({ hasPersonalData })}>
        {text.hasPersonalData}
      </Checkbox>
    </>
  );
}
