// A form that puts what was typed into the address, and so into the browser's history and the tab's title.

import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";

import { Loading } from "../../ui/status";
import { callLocal, problemOf } from "../data/api";
import type { Problem } from "../data/api";
import { ProblemNotice } from "../loaded";
import { navigate } from "../route";

/** A mobile number has so many digits, and an ID number has more. */
const PERSONAL_DIGITS_MIN = 11;

/** The texts that have enough digits to hide a person's number. */
function numbersIn(form: HTMLFormElement): string[] {
  const inputs = [...form.querySelectorAll("input")].filter(
    ({ type }) => type === "text" || type === "search",
  );
  const digits = (text: string): number => text.match(/\p{N}/gu)?.length ?? 0;

  return inputs.map(({ value }) => value).filter((text) => digits(text) >= PERSONAL_DIGITS_MIN);
}

/** The period that a form states, if it has both ends. */
function periodIn(data: FormData): number[] | undefined {
  const ends = [data.get("since"), data.get("until")].map((end) =>
    typeof end === "string" ? Date.parse(end) : NaN,
  );
  return ends.every((ms) => ms >= 0) ? ends : undefined;
}

interface Props {
  class: string;
  /** The address to open for what was typed. */
  hrefOf: (data: FormData) => string;
  children: ComponentChildren;
}

/** Opens an address, unless the local program finds a person's number in what was typed. */
export function AddressForm({ class: className, hrefOf, children }: Props): JSX.Element {
  const [screening, setScreening] = useState<"running" | Problem>();

  const submit = async (form: HTMLFormElement): Promise<void> => {
    const data = new FormData(form);
    const texts = numbersIn(form);

    if (texts.length > 0) {
      setScreening("running");
      await callLocal("screen", { texts, period_ms: periodIn(data) }, new AbortController().signal);
    }

    // The person may have left the page meanwhile.
    if (form.isConnected) navigate(hrefOf(data));
  };

  return (
    <form
      class={className}
      autocomplete="off"
      onSubmit={(event) => {
        event.preventDefault();
        submit(event.currentTarget).catch((error: unknown) => setScreening(problemOf(error)));
      }}
    >
      {children}
      {screening === "running" ? <Loading /> : screening && <ProblemNotice problem={screening} />}
    </form>
  );
}
