// The titles of data sets. A province has too many to load, so each is fetched when a page first shows its code.

import { callLocal } from "./api";

/** The most codes of one call. They must also fit into the console's limit for a request. */
const CODES_MAX = 500;

export class DataSetTitles {
  private readonly known = new Map<string, string>();
  private readonly asked = new Set<string>();
  private wanted: string[] = [];
  private loading = Promise.resolve();
  hasFailed = false;

  constructor(private readonly onChange: () => void) {}

  /** The title as far as it is known. All codes that one rendering asks for go into one call. */
  get(code: string): string | undefined {
    if (!this.asked.has(code)) {
      if (this.wanted.length === 0) this.loading = this.loading.then(() => this.load());
      this.asked.add(code);
      this.wanted.push(code);
    }
    return this.known.get(code);
  }

  /** Resolves once the titles that were asked for are there, or have failed. */
  settled(): Promise<void> {
    return this.loading;
  }

  /** Has each title fetched again when it is next shown. */
  expire(): void {
    this.asked.clear();
    this.hasFailed = false;
  }

  private async load(): Promise<void> {
    const codes = this.wanted;
    this.wanted = [];

    try {
      for (let start = 0; start < codes.length; start += CODES_MAX) {
        const request = { data_sets: codes.slice(start, start + CODES_MAX) };
        const found = await callLocal<[string, string][]>("titles", request, new AbortController().signal);
        for (const [code, title] of found) this.known.set(code, title);
      }
    } catch {
      this.hasFailed = true;
    }
    this.onChange();
  }
}
