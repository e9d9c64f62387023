import { FINDING_TEXT } from "../../text/finding";
import { INBOX_TEXT } from "../../text/inbox";
import { useText } from "../../ui/preferences";
import { useFindingWords } from "../findings/words";
import type { Awaiting } from "../generated/json";

/** Where the findings of a row come from, in words. */
export function useSource(): (row: Awaiting) => string {
  const { ownRecords, withdrawnBy } = useText(INBOX_TEXT);
  const { inRecordOf } = useText(FINDING_TEXT);
  const words = useFindingWords();

  return ({ type, claimant }) => {
    // Here the claimant is the issuer or provider. The use itself may be in any bureau's record.
    if (type === "withdrawn") return withdrawnBy(words.claimant(claimant));
    return claimant === null ? ownRecords : inRecordOf(words.claimant(claimant));
  };
}
