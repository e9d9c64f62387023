// The bureaus, parties and data sets that a package mentions, and which of their titles can stand alone.

import { bureauCode } from "../verifier";
import type { Title } from "./official-names";
import type { Package } from "./verifier";

export interface Listed extends Title {
  readonly kind: "bureau" | "party" | "dataSet";
  readonly code: string;
  /** Whether a reader could take the title for another's, so that its code must follow it. */
  readonly isAmbiguous: boolean;
}

type Titled = Omit<Listed, "isAmbiguous">;

/** Ignores the differences that a reader overlooks. */
function appearance(text: string): string {
  return text
    .normalize("NFKC")
    .toLowerCase()
    .replace(/[\p{Z}\p{C}\p{P}\p{Default_Ignorable_Code_Point}]/gu, "");
}

/** Those that the package's records or question mention, and that have a title. */
function mentioned({ official, roster, parties, dataSets, dataSetTitles }: Package): Titled[] {
  const bureaus = [...official.names].map(([bureau, title]): Titled => {
    const code = bureauCode(roster.trust, bureau) ?? official.codes.get(bureau) ?? String(bureau);
    return { ...title, kind: "bureau", code };
  });
  const titled = (
    kind: Listed["kind"],
    codes: Iterable<string>,
    titles: ReadonlyMap<string, Title>,
  ): Titled[] =>
    [...codes].sort().flatMap((code) => {
      const title = titles.get(code);
      return title ? [{ ...title, kind, code }] : [];
    });

  const others = [...parties].filter((name) => official.bureauOf(name) === undefined);
  return [
    ...bureaus.sort((one, other) => one.bureau - other.bureau),
    ...titled("party", others, official.titles),
    ...titled("dataSet", dataSets, dataSetTitles),
  ];
}

export function directoryOf(from: Package): Listed[] {
  const all = mentioned(from);

  const bearers = new Map<string, number>();
  for (const text of [...all.map((title) => title.text), ...from.parties, ...from.dataSets]) {
    const key = appearance(text);
    bearers.set(key, (bearers.get(key) ?? 0) + 1);
  }

  // No majority reads a data set's title, and look-alike letters defeat any comparison. So these titles stand
  // alone only if one bureau gave them all.
  const publishers = new Set([...from.dataSets].map((code) => from.dataSetTitles.get(code)?.bureau));

  return all.map((title) => {
    const key = appearance(title.text);
    const isShared = key === "" || bearers.get(key) !== 1;
    const mayImitate = title.kind === "dataSet" && publishers.size > 1;
    return { ...title, isAmbiguous: isShared || mayImitate };
  });
}
