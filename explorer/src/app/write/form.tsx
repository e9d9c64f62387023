import type { JSX } from "preact";

import { CASES_TEXT } from "../../text/cases";
import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { INBOX_TEXT } from "../../text/inbox";
import { WRITE_TEXT } from "../../text/write";
import { Fill, useBureauName, WithCodes } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { localDate, zoneAt } from "../../ui/time";
import { namedRecords } from "../console/refusal";
import { useDirectory } from "../data/directory";
import { FINDING_TYPES } from "../findings/finding";
import type { FindingType } from "../generated/json";
import { parseBureau } from "../search/bureau-choice";
import { CertificateField } from "./certificate-field";
import { EntryFields } from "./entry-fields";
import { Checkbox, Field, Options } from "./inputs";
import type { Editing, Task, WriteRoute } from "./task";
import { TermsFields } from "./terms-fields";

const ABOUT_ENTRIES: readonly WriteRoute[] = ["publish", "update-entry"];
const ABOUT_TERMS: readonly WriteRoute[] = ["apply", "grant", "approve", "amend"];
const WITHOUT_TEXT: readonly WriteRoute[] = [
  ...ABOUT_ENTRIES,
  "grant",
  "approve",
  "confirm-recall",
  "second-confirmation",
];

/** What a write does, if its title does not say all. */
export function Effect({ route }: { route: WriteRoute }): JSX.Element | null {
  const effects: Partial<Record<WriteRoute, string>> = useText(WRITE_TEXT).effects;
  return effects[route] ? <p>{effects[route]}</p> : null;
}

function CaseTerms({ draft, change }: Editing): JSX.Element {
  const [text, { against }, { types }] = [useText(WRITE_TEXT), useText(CASES_TEXT), useText(FINDING_TEXT)];
  const [{ finding }, { choose }] = [useText(FINDINGS_TEXT), useText(INBOX_TEXT)];
  const [{ bureaus }, bureauName] = [useDirectory(), useBureauName()];
  return (
    <div class="fields">
      <Field name={against}>
        {(attributes) => (
          <select
            {...attributes}
            value={draft.against ?? ""}
            onChange={(event) => change({ against: parseBureau(event.currentTarget.value) })}
          >
            <option value="">{choose}</option>
            {bureaus.map(({ bureau }) => (
              <option value={bureau}>{bureauName(bureau)}</option>
            ))}
          </select>
        )}
      </Field>
      <Field name={finding}>
        {(attributes) => (
          <select
            {...attributes}
            value={draft.type}
            onChange={(event) => change({ type: event.currentTarget.value as FindingType })}
          >
            {FINDING_TYPES.map((type) => (
              <option value={type}>{types[type]}</option>
            ))}
          </select>
        )}
      </Field>
      <Field name={text.deadline(zoneAt(Date.now()))}>
        {(attributes) => (
          <input
            {...attributes}
            type="date"
            min={localDate(Date.now())}
            max="9999-12-30"
            defaultValue={draft.deadline ?? ""}
            onInput={(event) => change({ deadline: event.currentTarget.value })}
          />
        )}
      </Field>
    </div>
  );
}

/** The choices that appear only once the console has asked for them. */
function Acknowledgements({ draft, change }: Editing): JSX.Element {
  const text = useText(WRITE_TEXT);
  return (
    <>
      {draft.retract !== undefined && draft.answer !== "accept" && (
        <Checkbox isChecked={draft.retract} check={(retract) => change({ retract })}>
          {text.retract}
        </Checkbox>
      )}
      {draft.corrected && (
        <Checkbox
          isChecked={draft.hasReadCorrections ?? false}
          check={(hasReadCorrections) => change({ hasReadCorrections })}
        >
          <Fill text={text.hasRead} values={namedRecords(draft.corrected)} />
        </Checkbox>
      )}
    </>
  );
}

interface Props extends Editing {
  task: Task;
  isBusy: boolean;
  submit: () => void;
  cancel: () => void;
}

export function WriteForm({ task, draft, isBusy, change, submit, cancel }: Props): JSX.Element {
  const [text, { target }] = [useText(WRITE_TEXT), task];

  const onSubmit = (event: Event & { currentTarget: HTMLFormElement }): void => {
    event.preventDefault();

    // A half-typed day has an empty value, which would mean "no end".
    const halfTyped = [...event.currentTarget.querySelectorAll("input")].find(
      ({ validity }) => validity.badInput,
    );
    if (halfTyped) halfTyped.reportValidity();
    else submit();
  };

  return (
    <form class="stack" noValidate onSubmit={onSubmit}>
      <WithCodes>{task.subject}</WithCodes>
      <Effect route={target.route} />
      {ABOUT_ENTRIES.includes(target.route) && <EntryFields task={task} draft={draft} change={change} />}
      {ABOUT_TERMS.includes(target.route) && <TermsFields task={task} draft={draft} change={change} />}
      {target.route === "confirm-recall" && <CertificateField draft={draft} change={change} />}
      {(target.route === "reply" || target.route === "reply-all") && (
        <Options
          name={text.answer}
          options={text.answers}
          chosen={draft.answer}
          choose={(answer) => change({ answer })}
        />
      )}
      {target.route === "open-case" && <CaseTerms draft={draft} change={change} />}
      {(target.route === "close-case" || target.route === "answer-objection") && (
        <Options
          name={text.outcome}
          options={target.route === "close-case" ? text.outcomes : text.objectionOutcomes}
          chosen={draft.outcome}
          choose={(outcome) => change({ outcome })}
        />
      )}
      {!WITHOUT_TEXT.includes(target.route) && (
        <Field name={target.route === "apply" ? text.scenario : text.text} hint={text.textHint}>
          {(attributes) => (
            <textarea
              {...attributes}
              rows={4}
              readOnly={isBusy}
              value={draft.text}
              onInput={(event) => change({ text: event.currentTarget.value })}
            />
          )}
        </Field>
      )}
      {target.route === "revoke" && (
        <Field name={text.number(target.grant)}>
          {(attributes) => (
            <input
              {...attributes}
              inputMode="numeric"
              autocomplete="off"
              value={draft.number ?? ""}
              onInput={(event) => change({ number: event.currentTarget.value })}
            />
          )}
        </Field>
      )}
      <Acknowledgements draft={draft} change={change} />
      <div class="actions">
        <button type="submit" class="primary" aria-busy={isBusy}>
          {text.review}
        </button>
        <button type="button" onClick={cancel}>
          {text.cancel}
        </button>
      </div>
    </form>
  );
}
