package muniment.client;

import java.time.Instant;
import muniment.verifier.Verdict;

/**
 * What the rules would find if an access were recorded now. A revocation may follow at any moment.
 *
 * @param verdict the flags that the record would get
 * @param rulesVersion the version of the rules that judged
 * @param judgedAt the time for which the access was judged
 */
public record AccessCheck(Verdict verdict, int rulesVersion, Instant judgedAt) {
  /** Returns false: a check is one member's statement and carries no proof. */
  public boolean isProven() {
    return false;
  }
}
