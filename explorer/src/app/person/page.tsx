// A person's request. The number stays in this page's memory: it gets into no address, title or storage.

import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { PERSON_TEXT } from "../../text/person";
import { SHELL_TEXT } from "../../text/shell";
import { Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { useLoad } from "../../ui/use-load";
import { useActingBureau } from "../console/staff";
import { callLocal } from "../data/api";
import { Loaded } from "../loaded";
import { PrintButton } from "../print";
import { Field } from "../write/inputs";
import { Letter } from "./letter";
import type { Usage } from "./letter";

const ENDING_CHARACTERS = 4;

function Answer({ bureau, identifier }: { bureau: number; identifier: string }): JSX.Element {
  const text = useText(PERSON_TEXT);
  const load = useLoad((signal) => callLocal<Usage>("person", { identifier }, signal));

  return (
    <Loaded load={load}>
      {(usage) => (
        <>
          {usage.scheme_doubtful && (
            <Notice tone="warning" title={text.doubtfulScheme}>
              <p>{text.checkScheme}</p>
            </Notice>
          )}
          <PrintButton />
          <Letter
            bureau={bureau}
            ending={identifier.replace(/^[^:]*:/, "").slice(-ENDING_CHARACTERS)}
            usage={usage}
          />
        </>
      )}
    </Loaded>
  );
}

function Request({ bureau }: { bureau: number }): JSX.Element {
  const text = useText(PERSON_TEXT);
  const [typed, setTyped] = useState("");
  const [searches, setSearches] = useState(0);

  const search = (event: Event): void => {
    event.preventDefault();
    setSearches(searches + 1);
  };

  // One person's letter must not stay below another's number.
  const edit = (value: string): void => {
    setTyped(value);
    setSearches(0);
  };

  return (
    <>
      <form class="card screen-only" onSubmit={search}>
        <Field name={text.number} hint={text.hint}>
          {(attributes) => (
            <input
              {...attributes}
              class="short"
              autocomplete="off"
              spellcheck={false}
              value={typed}
              onInput={(event) => edit(event.currentTarget.value)}
            />
          )}
        </Field>
        <button type="submit" class="primary">
          {text.search}
        </button>
      </form>
      {searches > 0 && <Answer key={searches} bureau={bureau} identifier={typed.normalize("NFKC").trim()} />}
    </>
  );
}

export function PersonPage(): JSX.Element {
  const text = useText(PERSON_TEXT);
  const bureau = useActingBureau("enquirer");

  return (
    <>
      <div class="screen-only">
        <Title text={useText(SHELL_TEXT).pages.person}>{text.lead}</Title>
      </div>
      {bureau === undefined ? <Notice tone="plain" title={text.needsRole} /> : <Request bureau={bureau} />}
    </>
  );
}
