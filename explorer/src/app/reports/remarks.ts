// Words about an exchange that the page and its CSV file share.

import { COMMON_TEXT } from "../../text/common";
import { RECONCILIATION_TEXT } from "../../text/reconciliation";
import { SCHEMA_TEXT } from "../../text/schema";
import { useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import type { Exchange } from "../generated/json";

/** What a reader must know besides an exchange's status and differences. */
export function useRemarks(): (exchange: Exchange) => string[] {
  const text = useText(RECONCILIATION_TEXT);
  return ({ status, independent, id_reused }) => [
    ...(!independent && (status === "matched" || status === "mismatched") ? [text.sameSubmitter] : []),
    ...(id_reused ? [text.idReused] : []),
  ];
}

/** Who states a one-sided exchange. */
export function useOnlyReporter(): (exchange: Exchange) => string {
  const [text, { separator }, bureauName] = [
    useText(RECONCILIATION_TEXT),
    useText(COMMON_TEXT),
    useBureauName(),
  ];
  return ({ reports }) =>
    text.onlyReporter([...new Set(reports.map(({ submitter }) => bureauName(submitter)))].join(separator));
}

/** One side's value in a difference. */
export function useDifferenceValue(): (field: string, value: string) => string {
  const [common, schema] = [useText(COMMON_TEXT), useText(SCHEMA_TEXT)];
  return (field, value) => {
    if (value === "") return common.notStated;
    return field === "outcome"
      ? value.replace(/succeeded|refused|failed/g, (name) => schema.value(name.toUpperCase()))
      : value;
  };
}
