package muniment.client;

import muniment.v1.RecordOuterClass;

/** The stream already has another record at this sequence. Nothing was written. */
public final class SequenceConflictException extends MunimentException {
  private static final long serialVersionUID = 1;

  SequenceConflictException(RecordOuterClass.Stream stream) {
    super(
        "stream "
            + stream.getId()
            + " has other content at sequence "
            + stream.getSequence()
            + ": send a row again only unchanged and with the same stream key",
        null);
  }
}
