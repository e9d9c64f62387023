package muniment.client;

import java.util.OptionalLong;
import muniment.client.records.LedgerRecord;
import muniment.verifier.Verdict;

/**
 * The result of {@link LedgerClient#findAuthorisation}. It rests on one member's word.
 *
 * @param record the planned record, citing the closest grant. Pass it to {@link
 *     LedgerClient#checkAndDate}, which says whether to serve the data
 * @param closest the leaf of the grant that fits best. Unless the record {@link #isCovered}, that
 *     grant may be revoked, or for another purpose. Empty if the caller may read no grant of the
 *     data set between these parties
 * @param verdict the flags that the record would get
 * @param unconfirmed the leaf of a closer grant that another party gave to the provider. Cite it
 *     instead if the provider passes on that party's data, and ignore it if the data is the
 *     provider's own
 */
public record FoundAuthorisation(
    LedgerRecord record, OptionalLong closest, Verdict verdict, OptionalLong unconfirmed) {
  /**
   * Returns whether a grant was found under which the record gets no flags. A missing purpose
   * raises no flag: {@link LedgerClient#checkAndDate} reports it.
   */
  public boolean isCovered() {
    return closest.isPresent() && verdict.isClean();
  }
}
