// The titles that pages show in place of codes, and that search fields offer.

import { createContext } from "preact";
import { useContext, useMemo, useState } from "preact/hooks";

import type { KnownName } from "../../names/closest";
import { ownerOf } from "../../names/owner";
import type { Titles } from "../../ui/inline";
import { useLoad } from "../../ui/use-load";
import { readBureaus } from "./bureaus";
import type { BureauEntry } from "./bureaus";
import { partyNames } from "./known-names";
import { useLedger } from "./ledger";
import type { Ledger } from "./ledger";
import { DataSetTitles } from "./titles";

export interface Directory {
  readonly bureaus: readonly BureauEntry[];
  readonly parties: readonly KnownName[];
  readonly titles: Titles;
  /** Resolves once the titles that were asked for are there. */
  readonly titlesSettled: () => Promise<void>;
  /** Present if some of it could not be loaded. */
  readonly retry?: (() => void) | undefined;
}

/** A name without an entry of its own has the title of the prefix that covers it. */
function partyTitle(name: string, bureaus: readonly BureauEntry[]): string | undefined {
  const own = bureaus.find(({ ownNames }) => ownNames.includes(name));
  if (own) return own.title || own.code;
  const owner = ownerOf(name, bureaus);
  const entries = bureaus.find(({ bureau }) => bureau === owner)?.parties ?? [];
  const entry =
    entries.find(({ code }) => code === name) ??
    entries.findLast(({ code }) => code.endsWith("*") && name.startsWith(code.slice(0, -1)));
  return entry?.label;
}

/** The titles that several names have. Two bureaus can each list an "Education Department". */
function sharedTitles(bureaus: readonly BureauEntry[]): Set<string> {
  const labels = bureaus.flatMap(({ title, parties }) => [title, ...parties.map(({ label }) => label)]);
  const seen = new Set<string>();
  const shared = new Set<string>();

  for (const label of labels) (seen.has(label) ? shared : seen).add(label);
  return shared;
}

function directoryOf(bureaus: readonly BureauEntry[], dataSets?: DataSetTitles): Directory {
  const shared = sharedTitles(bureaus);
  const distinctTitle = (name: string): string | undefined => {
    const title = partyTitle(name, bureaus);
    const owner =
      title && shared.has(title) && bureaus.find(({ bureau }) => bureau === ownerOf(name, bureaus));
    return owner ? `${title} (${owner.code})` : title;
  };

  const ofParties = new Map<string, string | undefined>();
  const party = (name: string): string | undefined => {
    if (!ofParties.has(name)) ofParties.set(name, distinctTitle(name));
    return ofParties.get(name);
  };

  // Pages show a bureau's name without its code, so two equal names must be told apart.
  const bureau = (number: number): string | undefined => {
    const entry = bureaus.find((it) => it.bureau === number);
    const isShared = entry?.title && bureaus.some((it) => it !== entry && it.title === entry.title);
    return isShared ? `${entry.title} (${entry.code})` : entry?.title;
  };

  return {
    bureaus,
    parties: partyNames(bureaus),
    titles: { party, dataSet: (code) => dataSets?.get(code), bureau },
    titlesSettled: async () => dataSets?.settled(),
  };
}

/** Pages do not wait for the directory: they show codes until it is there. `visit` counts navigations. */
export function useDirectoryOf(ledger: Ledger, visit: number): Directory {
  const bureaus = useLoad((signal) => readBureaus(ledger, signal));
  const [version, setVersion] = useState(0);
  const refresh = (): void => setVersion((last) => last + 1);

  const dataSets = useMemo(() => new DataSetTitles(refresh), []);
  useMemo(() => dataSets.expire(), [visit]);

  return useMemo(() => {
    const retry = (): void => {
      if (bureaus.state === "failed") bureaus.retry();
      dataSets.expire();
      refresh();
    };
    const hasFailed = bureaus.state === "failed" || dataSets.hasFailed;

    const directory = directoryOf(bureaus.state === "ready" ? bureaus.value : [], dataSets);
    return { ...directory, retry: hasFailed ? retry : undefined };
  }, [bureaus, version, visit]);
}

export const DirectoryContext = createContext(directoryOf([]));

/** Whether the caller is a department, or known to be no auditor or supervisor, and so may search only by its own names. */
export function useIsLimited(): boolean {
  const { bureaus } = useDirectory();
  const { bureau: own, acts_for } = useLedger().context;
  return acts_for !== null || bureaus.some(({ bureau, oversees }) => bureau === own && !oversees);
}

export function useDirectory(): Directory {
  return useContext(DirectoryContext);
}
