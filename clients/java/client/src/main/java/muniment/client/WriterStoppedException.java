package muniment.client;

/**
 * A {@link RecordWriter} did not write this record, because an earlier one failed. The cause is
 * that failure.
 */
public final class WriterStoppedException extends MunimentException {
  private static final long serialVersionUID = 1;

  /** Creates the error from the failure of an earlier record. */
  public WriterStoppedException(MunimentException cause) {
    super(
        "the record was not written, because an earlier one failed: " + cause.getMessage(), cause);
  }
}
