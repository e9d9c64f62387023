// Inputs whose values are the parameters of a route.

import type { ComponentChildren, JSX } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";

import type { KnownName } from "../../names/closest";
import { spellText } from "../../names/spelling";
import { SEARCH_TEXT } from "../../text/search";
import { Icon } from "../../ui/icon";
import { useText } from "../../ui/preferences";
import { localTime, zoneAt } from "../../ui/time";
import { pageHref } from "../route";
import { AddressForm } from "./address-form";
import { parseTime } from "./values";
import type { FieldName, Form } from "./values";

const TIMES = ["since", "until"] as const;

interface FormProps {
  page: string;
  /** Parameters that the form always sets. */
  fixed?: Record<string, string>;
  children: ComponentChildren;
}

/** Opens `page` with the values that are filled in. Times become UTC, so a link means the same everywhere. */
export function RouteForm({ page, fixed, children }: FormProps): JSX.Element {
  const hrefOf = (data: FormData): string => {
    const params = new URLSearchParams(fixed);
    data.forEach((entry, name) => {
      const value = typeof entry === "string" ? entry : "";
      if (spellText(value))
        params.append(name, TIMES.some((time) => time === name) ? new Date(value).toJSON() : value);
    });
    return pageHref(page, params);
  };
  return (
    <AddressForm class="card" hrefOf={hrefOf}>
      {children}
    </AddressForm>
  );
}

interface RepeatedProps {
  params: URLSearchParams;
  name: FieldName;
  /** The form of typed values, or the value and text of each choice. */
  values: Form | readonly (readonly [string, string])[];
  /** Offered while typing, by name or title. */
  offered?: readonly KnownName[];
}

/** A condition that any number of values can meet. */
export function Repeated({ params, name, values, offered }: RepeatedProps): JSX.Element {
  const [text, id] = [useText(SEARCH_TEXT), useId()];
  const initial = params.has(name) ? params.getAll(name) : [""];
  const [added, setAdded] = useState(0);
  const group = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (added > 0)
      group.current?.querySelector<HTMLElement>(":scope > :is(input, select):last-of-type")?.focus();
  }, [added]);
  const input = (value: string): JSX.Element =>
    typeof values === "string" ? (
      <input
        name={name}
        aria-labelledby={id}
        defaultValue={value}
        placeholder={text.forms[values]}
        spellcheck={false}
        list={offered && `${id}-offered`}
        autocomplete={offered && "off"}
      />
    ) : (
      <Choice name={name} labelId={id} initial={value} choices={[["", text.any], ...values]} />
    );
  return (
    <div class="field" ref={group}>
      <div class="field-name">
        <span id={id}>{text.fields[name]}</span>
        <button
          type="button"
          class="quiet"
          aria-label={text.add(text.fields[name])}
          onClick={() => setAdded(added + 1)}
        >
          <Icon name="add" />
        </button>
      </div>
      {[...initial, ...Array<string>(added).fill("")].map(input)}
      {offered && (
        <datalist id={`${id}-offered`}>
          {offered.map((each) => (
            <option key={each.name} value={each.name} label={each.title || undefined} />
          ))}
        </datalist>
      )}
    </div>
  );
}

interface ChoiceProps {
  name: string;
  labelId: string;
  initial: string;
  choices: readonly (readonly [string, string])[];
}

export function Choice({ name, labelId, initial, choices }: ChoiceProps): JSX.Element {
  const [chosen, setChosen] = useState(initial);
  return (
    <select
      name={name}
      aria-labelledby={labelId}
      value={chosen}
      onChange={(event) => setChosen(event.currentTarget.value)}
    >
      {choices.map(([value, text]) => (
        <option key={value} value={value}>
          {text}
        </option>
      ))}
    </select>
  );
}

/** The store counts by the hour. Without `min`, the steps would start at the input's first value. */
const WHOLE_HOURS = { step: 3600, min: "1970-01-01T00:00" };

export function PeriodInputs({
  params,
  wholeHours,
}: {
  params: URLSearchParams;
  wholeHours?: true;
}): JSX.Element {
  const { fields } = useText(SEARCH_TEXT);
  const input = (name: (typeof TIMES)[number]): JSX.Element => {
    const ms = parseTime(params.get(name) ?? "");
    const value = ms === undefined ? "" : localTime(ms).slice(0, -":00".length);
    return (
      <label key={name} class="field">
        <span class="field-name">{`${fields[name]} (${zoneAt(ms ?? Date.now())})`}</span>
        <input
          type="datetime-local"
          name={name}
          max="9999-12-31T23:59"
          defaultValue={value}
          {...(wholeHours && WHOLE_HOURS)}
        />
      </label>
    );
  };
  return <>{TIMES.map(input)}</>;
}

/** The form of a report that needs only a period. */
export function PeriodForm(props: { page: string; params: URLSearchParams; action: string }): JSX.Element {
  return (
    <RouteForm page={props.page}>
      <div class="fields">
        <PeriodInputs params={props.params} wholeHours />
        <button type="submit" class="primary">
          {props.action}
        </button>
      </div>
      <Option params={props.params} name="unproven" />
    </RouteForm>
  );
}

export function Option({
  params,
  name,
}: {
  params: URLSearchParams;
  name: "accepted" | "unproven";
}): JSX.Element {
  return (
    <label class="option">
      <input type="checkbox" name={name} defaultChecked={params.has(name)} /> {useText(SEARCH_TEXT)[name]}
    </label>
  );
}
