package muniment.client;

import java.time.Instant;
import java.util.Optional;
import muniment.verifier.Receipt;
import muniment.verifier.Verdict;

/**
 * A record that is in the ledger. Without a receipt, all of this is one member's unproven
 * statement.
 *
 * @param leaf the record's leaf, which identifies it
 * @param acceptedAt when the ledger accepted it; for a duplicate, the first time
 * @param verdict the flags that the rules raised
 * @param duplicate whether an earlier try or process had already written it
 * @param receipt the verified receipt; empty only with {@link Confirmation#COMMIT}
 */
public record Submitted(
    long leaf, Instant acceptedAt, Verdict verdict, boolean duplicate, Optional<Receipt> receipt) {
  /** Returns whether a verified receipt proves the record, its leaf, its time and its verdict. */
  public boolean isProven() {
    return receipt.isPresent();
  }
}
