package muniment.client;

import muniment.v1.RecordOuterClass;

/**
 * A record's sequence number is too old to be used, and the record is not in the ledger. Either
 * another record has that number, or it was skipped and the ledger has forgotten the gap. Nothing
 * was written.
 */
public final class SequenceConflictException extends MunimentException {
  private static final long serialVersionUID = 1;

  SequenceConflictException(RecordOuterClass.Stream stream) {
    this(stream.getId(), stream.getSequence());
  }

  /** Creates the error of this position in a stream. */
  public SequenceConflictException(String stream, long sequence) {
    super(
        "the record is not in the ledger, and sequence "
            + sequence
            + " of stream "
            + stream
            + " was used by another record or skipped too long ago: if neither the record nor the"
            + " stream key has changed, give it the stream's next number",
        null);
  }
}
