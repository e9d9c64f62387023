package muniment.client;

import muniment.client.records.LedgerRecord;
import muniment.verifier.Verdict;

/**
 * The result of {@link LedgerClient#checkAndDate}. It rests on one member's word.
 *
 * @param record the record with its time: submit this one, or add it to the outbox
 * @param verdict the flags that the check found
 * @param isPurposeMissing whether the grant limits purposes, but the access states none. The rules
 *     raise no flag for that
 */
public record CheckedAccess(LedgerRecord record, Verdict verdict, boolean isPurposeMissing) {
  /** Returns whether the check found no flags. */
  public boolean isAllowed() {
    return verdict.isClean();
  }
}
