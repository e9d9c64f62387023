package muniment.client;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/** Some records of a batch failed. The others are in the ledger: do not submit them again. */
public final class PartialBatchException extends MunimentException {
  private static final long serialVersionUID = 1;

  private final TreeMap<Integer, MunimentException> failed;
  private final transient SortedMap<Integer, Submitted> written;

  /** Creates the error from the results by position, of which at least one has failed. */
  public PartialBatchException(
      SortedMap<Integer, Submitted> written, SortedMap<Integer, MunimentException> failed) {
    super(
        failed.size()
            + " of "
            + (written.size() + failed.size())
            + " records failed; the first is number "
            + failed.firstKey()
            + ": "
            + failed.get(failed.firstKey()).getMessage(),
        failed.get(failed.firstKey()));
    this.written = new TreeMap<>(written);
    this.failed = new TreeMap<>(failed);
  }

  /** Returns the records that succeeded, by their position in the batch. */
  public SortedMap<Integer, Submitted> written() {
    return Collections.unmodifiableSortedMap(written);
  }

  /**
   * Returns the error of every other record. A {@link ReceiptUnavailableException} means that it is
   * written.
   */
  public SortedMap<Integer, MunimentException> failed() {
    return Collections.unmodifiableSortedMap(failed);
  }
}
