import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { SHELL_TEXT } from "../text/shell";
import { useText } from "../ui/preferences";
import { navigate, pageHref, targetHref } from "./route";

export function Navigation({ current, isConsole }: { current: string; isConsole: boolean }): JSX.Element {
  const text = useText(SHELL_TEXT);
  const [leaf, setLeaf] = useState("");
  const pages = {
    "": text.overview,
    findings: text.findings,
    inbox: text.inbox,
    cases: text.cases,
    search: text.search,
    reconciliation: text.reconciliation,
    effectiveness: text.effectiveness,
    review: text.review,
    ...(isConsole && { proposals: text.proposals }),
  };
  const go = (event: Event): void => {
    event.preventDefault();
    navigate(targetHref("record", leaf.trim()));
    setLeaf("");
  };
  return (
    <>
      <nav aria-label={text.navigation} class={isConsole ? "own-row" : undefined}>
        {Object.entries(pages).map(([page, name]) => (
          <a key={page} href={pageHref(page)} aria-current={page === current ? "page" : undefined}>
            {name}
          </a>
        ))}
      </nav>
      <form class="go-to" onSubmit={go}>
        <input
          aria-label={text.goTo}
          placeholder={text.goTo}
          title={text.goTo}
          inputMode="numeric"
          pattern="\s*[0-9０-９]{1,19}\s*"
          required
          value={leaf}
          onInput={(event) => setLeaf(event.currentTarget.value)}
        />
        <button type="submit">{text.go}</button>
      </form>
    </>
  );
}
