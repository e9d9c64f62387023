// The titles of data sets, as far as their providers' catalogue entries prove them.

import type { Leaf } from "../verifier";
import type { OfficialNames, Title } from "./official-names";
import { namesIn } from "./record-names";

export class Catalogue {
  /** By data set: the providers that records name together with it. */
  private readonly providers = new Map<string, Set<string>>();
  /** By data set: the title in its last entry. */
  private readonly entries = new Map<string, Title>();

  /** Takes verified leaves in their order. */
  add({ index, stub, record }: Pick<Leaf, "index" | "stub" | "record">): void {
    const { providers, dataSets } = namesIn(record);
    for (const dataSet of dataSets) {
      const known = this.providers.get(dataSet) ?? new Set();
      for (const provider of providers) known.add(provider);
      this.providers.set(dataSet, known);
    }

    const body = record?.body;
    const published = body?.case === "cataloguePublished" ? body.value : undefined;
    const entry = body?.case === "catalogueUpdated" ? body.value.entry : published;
    if (entry)
      this.entries.set(entry.dataSet, { text: entry.title, bureau: stub.submitter, leaves: [index] });
  }

  /**
   * A title counts only if its bureau owns every provider of the data set. Any bureau can publish an unused code,
   * and could otherwise give a title to another's data.
   */
  titles(official: OfficialNames): Map<string, Title> {
    const owner = (name: string): number | undefined =>
      official.bureauOf(name) ?? official.titles.get(name)?.bureau;
    const isOwn = ([dataSet, { bureau }]: [string, Title]): boolean =>
      [...(this.providers.get(dataSet) ?? [])].every((provider) => owner(provider) === bureau);

    return new Map([...this.entries].filter(isOwn));
  }
}
