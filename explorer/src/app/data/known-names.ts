// Names with their titles. The ledger withholds catalogue entries that the caller may not read.

import { create } from "@bufbuild/protobuf";

import { QuestionSchema } from "../../gen/muniment/v1/answer_pb";
import { Kind } from "../../gen/muniment/v1/verdict_pb";
import type { KnownName } from "../../names/closest";
import { ask } from "./answer";
import { CallError } from "./api";
import { readBureaus } from "./bureaus";
import type { BureauEntry } from "./bureaus";
import type { Ledger } from "./ledger";

function named(titles: readonly (readonly [name: string, title: string])[]): KnownName[] {
  return [...new Map(titles)].map(([name, title]) => ({ name, title }));
}

/** The bureaus' own names, and the names on their lists. A prefix cannot be asked for. */
export function partyNames(bureaus: readonly BureauEntry[]): KnownName[] {
  return named([
    ...bureaus.flatMap(({ parties }) =>
      parties.filter(({ code }) => !code.endsWith("*")).map(({ code, label }) => [code, label] as const),
    ),
    ...bureaus.flatMap(({ ownNames, title }) => ownNames.map((name) => [name, title] as const)),
  ]);
}

export async function readPartyNames(ledger: Ledger, signal: AbortSignal): Promise<KnownName[]> {
  return partyNames(await readBureaus(ledger, signal));
}

/** The data sets that were ever published, each with its latest title. */
export async function readDataSets(ledger: Ledger, signal: AbortSignal): Promise<KnownName[]> {
  const question = create(QuestionSchema, { kinds: [Kind.CATALOGUE_PUBLISHED, Kind.CATALOGUE_UPDATED] });
  const { leaves } = await ask(ledger, question, { signal, unproven: true }).catch((error: unknown) => {
    if (error instanceof CallError && error.problem.class === "empty") return { leaves: [] };
    throw error;
  });
  const entries = leaves.flatMap(({ record }) => {
    if (record?.body.case === "catalogueUpdated") return record.body.value.entry ?? [];
    return record?.body.case === "cataloguePublished" ? record.body.value : [];
  });
  return named(entries.map(({ dataSet, title }) => [dataSet, title]));
}
