// The parameter `bureau` of a page that shows one bureau.

import type { JSX } from "preact";
import { useId } from "preact/hooks";

import { useBureauName } from "../../ui/inline";
import { useDirectory } from "../data/directory";
import { Choice } from "./inputs";
import { readValues } from "./values";

export function parseBureau(text: string): number | undefined {
  return /^\d{1,9}$/.test(text) ? Number(text) : undefined;
}

export function readBureau(params: URLSearchParams): number | undefined {
  return readValues(params, "bureau", "choice", parseBureau)[0];
}

interface Props {
  name: string;
  initial: string;
  /** The text of the empty choice, if there is one. */
  none?: string | undefined;
}

export function BureauChoice({ name, initial, none }: Props): JSX.Element {
  const [{ bureaus }, bureauName, id] = [useDirectory(), useBureauName(), useId()];
  // The initial bureau is a choice even while the directory is loading.
  const numbers = new Set([...bureaus.map(({ bureau }) => bureau), parseBureau(initial) ?? []].flat());
  const choices = [...numbers].map((number) => [String(number), bureauName(number)] as const);
  return (
    <div class="field">
      <span id={id} class="field-name">
        {name}
      </span>
      <Choice
        name="bureau"
        labelId={id}
        initial={initial}
        choices={none ? [["", none], ...choices] : choices}
      />
    </div>
  );
}
