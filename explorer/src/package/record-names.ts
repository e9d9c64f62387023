// Whom and what a record concerns.

import type { Leaf } from "../verifier";
import { TermField, termsOfRecord } from "../verifier/terms";

export interface RecordNames {
  readonly providers: readonly string[];
  readonly consumers: readonly string[];
  readonly dataSets: readonly string[];
}

const DECODER = new TextDecoder("utf-8", { ignoreBOM: true });

/** The values by which a question finds the record. */
export function namesIn(record: Leaf["record"]): RecordNames {
  const terms = record ? termsOfRecord(record) : [];
  const values = (wanted: number): string[] =>
    terms.filter(({ field }) => field === wanted).map(({ value }) => DECODER.decode(value));

  return {
    providers: values(TermField.provider),
    consumers: values(TermField.consumer),
    dataSets: values(TermField.dataSet),
  };
}
