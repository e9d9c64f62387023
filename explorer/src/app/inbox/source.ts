import { FINDING_TEXT } from "../../text/finding";
import { INBOX_TEXT } from "../../text/inbox";
import { useText } from "../../ui/preferences";
import { useFindingWords } from "../findings/words";
import type { Awaiting } from "./inbox";

/** Where the findings of a row come from, in words. */
export function useSource(): (row: Awaiting) => string {
  const { ownRecords } = useText(INBOX_TEXT);
  const { inRecordOf } = useText(FINDING_TEXT);
  const words = useFindingWords();

  // Only a withdrawal can be claimed in a name without an owner, and it never rests on the bureau's own record.
  return ({ type, claimant }) =>
    claimant === null && type !== "withdrawn" ? ownRecords : inRecordOf(words.claimant(claimant));
}
