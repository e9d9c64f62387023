// The main pages, and the tabs within each.

import type { JSX } from "preact";

import { SHELL_TEXT } from "../text/shell";
import { useText } from "../ui/preferences";
import { hasSelection } from "./findings/selection";
import { pageHref } from "./route";
import type { Route } from "./route";

type PageName = keyof typeof SHELL_TEXT.en.pages;

interface Section {
  readonly name: PageName;
  /** Each tab's name and route. The first is where the section opens. */
  readonly tabs: readonly (readonly [PageName, string])[];
  /** The other pages that belong to it. */
  readonly pages?: readonly string[];
}

const SECTIONS: readonly Section[] = [
  { name: "home", tabs: [["home", ""]] },
  {
    name: "inbox",
    tabs: [
      ["waiting", "inbox"],
      ["openFindings", "findings?state=open"],
      ["cases", "cases"],
    ],
    pages: ["findings", "case"],
  },
  { name: "catalogue", tabs: [["catalogue", "catalogue"]], pages: ["data-set"] },
  {
    name: "grants",
    tabs: [
      ["given", "grants"],
      ["held", "held-grants"],
      ["applications", "applications"],
      ["review", "review"],
    ],
    pages: ["authorisation", "application"],
  },
  { name: "licences", tabs: [["licences", "licences"]], pages: ["licence"] },
  { name: "person", tabs: [["person", "person"]] },
  {
    name: "report",
    tabs: [
      ["month", "report"],
      ["effectiveness", "effectiveness"],
    ],
    pages: ["reconciliation"],
  },
  {
    name: "ledger",
    tabs: [
      ["records", "ledger"],
      ["search", "search"],
      ["proposals", "proposals"],
    ],
    pages: ["record"],
  },
];

function sectionOf({ page, params }: Route): Section | undefined {
  const shown = page === "findings" && !hasSelection(params) ? "report" : page;
  return SECTIONS.find(
    ({ tabs, pages }) => tabs.some(([, route]) => route === shown) || pages?.includes(shown),
  );
}

export function Navigation({ route, mayEnquire }: { route: Route; mayEnquire: boolean }): JSX.Element {
  const text = useText(SHELL_TEXT);
  const current = sectionOf(route);

  return (
    <nav aria-label={text.navigation}>
      {SECTIONS.filter(({ name }) => name !== "person" || mayEnquire).map((section) => (
        <a
          key={section.name}
          href={pageHref(section.tabs[0]?.[1] ?? "")}
          aria-current={section === current ? "page" : undefined}
        >
          {text.pages[section.name]}
        </a>
      ))}
    </nav>
  );
}

export function Tabs({ route }: { route: Route }): JSX.Element | null {
  const text = useText(SHELL_TEXT);
  const section = sectionOf(route);
  if (!section || section.tabs.length < 2) return null;

  const isCurrent = (tab: string): boolean =>
    tab === route.page || tab === `${route.page}?${route.params.toString()}`;
  return (
    <nav class="tabs" aria-label={text.pages[section.name]}>
      {section.tabs.map(([name, tab]) => (
        <a key={name} href={pageHref(tab)} aria-current={isCurrent(tab) ? "page" : undefined}>
          {text.pages[name]}
        </a>
      ))}
    </nav>
  );
}
