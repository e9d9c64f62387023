// The inputs of the write forms.

import type { ComponentChildren, JSX } from "preact";
import { useId, useState } from "preact/hooks";

interface FieldProps {
  name: string;
  hint?: string | undefined;
  children: (attributes: { id: string; "aria-describedby": string | undefined }) => ComponentChildren;
}

export function Field({ name, hint, children }: FieldProps): JSX.Element {
  const [id, hintId] = [useId(), useId()];
  return (
    <div class="field">
      <label class="field-name" for={id}>
        {name}
      </label>
      {children({ id, "aria-describedby": hint && hintId })}
      {hint && (
        <p id={hintId} class="muted">
          {hint}
        </p>
      )}
    </div>
  );
}

interface TextProps {
  name: string;
  hint?: string | undefined;
  value: string;
  edit: (value: string) => void;
}

/** With `rows`, it takes several lines. */
export function TextField({ name, hint, value, edit, rows }: TextProps & { rows?: number }): JSX.Element {
  return (
    <Field name={name} hint={hint}>
      {(attributes) =>
        rows ? (
          <textarea
            {...attributes}
            rows={rows}
            value={value}
            onInput={(event) => edit(event.currentTarget.value)}
          />
        ) : (
          <input
            {...attributes}
            autocomplete="off"
            value={value}
            onInput={(event) => edit(event.currentTarget.value)}
          />
        )
      }
    </Field>
  );
}

/** Setting the value of such an input while it is being typed would clear it. */
export function DayField({ name, hint, value, edit }: TextProps): JSX.Element {
  const [initial] = useState(value);

  return (
    <Field name={name} hint={hint}>
      {(attributes) => (
        <input
          {...attributes}
          type="date"
          max="9999-12-30"
          defaultValue={initial}
          onInput={(event) => edit(event.currentTarget.value)}
        />
      )}
    </Field>
  );
}

interface OptionsProps<T extends string> {
  name: string;
  /** Each option's name and meaning. */
  options: Readonly<Record<T, readonly string[]>>;
  chosen: T | undefined;
  choose: (option: T) => void;
}

export function Options<T extends string>({ name, options, chosen, choose }: OptionsProps<T>): JSX.Element {
  const group = useId();
  return (
    <fieldset>
      <legend class="field-name">{name}</legend>
      {(Object.keys(options) as T[]).map((option) => (
        <label key={option} class="option">
          <input type="radio" name={group} checked={option === chosen} onChange={() => choose(option)} />
          <span>
            <b>{options[option][0]}</b> <span class="muted">{options[option][1]}</span>
          </span>
        </label>
      ))}
    </fieldset>
  );
}

interface CheckboxProps {
  isChecked: boolean;
  check: (isChecked: boolean) => void;
  children: ComponentChildren;
}

export function Checkbox({ isChecked, check, children }: CheckboxProps): JSX.Element {
  return (
    <label class="option">
      <input type="checkbox" checked={isChecked} onChange={(event) => check(event.currentTarget.checked)} />
      <span>{children}</span>
    </label>
  );
}
