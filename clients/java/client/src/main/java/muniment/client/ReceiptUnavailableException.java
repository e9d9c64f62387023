package muniment.client;

/**
 * The record is written, but its receipt was not available in time. Do not submit the record again.
 */
public final class ReceiptUnavailableException extends MunimentException {
  private static final long serialVersionUID = 1;

  private final long leaf;

  /** Creates the error of a record that is written as this leaf. */
  public ReceiptUnavailableException(long leaf, MunimentException cause) {
    super(
        "the record is written as leaf "
            + leaf
            + ", but has no receipt yet; call MunimentClient.receipt later: "
            + cause.getMessage(),
        cause);
    this.leaf = leaf;
  }

  /** Returns the leaf that the member reported. */
  public long leaf() {
    return leaf;
  }
}
