package muniment.client;

import java.util.Optional;
import muniment.client.records.LedgerRecord;
import muniment.verifier.Leaf;

/**
 * One leaf that was read from the ledger.
 *
 * @param leaf its number, kind, submitter, times and verdict
 * @param isProven whether it is proven to be in a cosigned tree; false while no checkpoint covers
 *     it
 */
public record Entry(Leaf leaf, boolean isProven) {
  /** Returns the record, unless it is withheld from this bureau or the ledger wrote it. */
  public Optional<LedgerRecord> record() {
    return leaf.message().map(LedgerRecord::fromMessage);
  }
}
