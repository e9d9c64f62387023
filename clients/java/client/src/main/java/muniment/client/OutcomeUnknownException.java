package muniment.client;

import java.util.List;
import java.util.Objects;

/**
 * A write was sent, but no response says whether it was appended. Pass this exception to {@link
 * MunimentClient#resume}. Submitting the records again instead may append them twice, unless they
 * have a stream position.
 */
public final class OutcomeUnknownException extends MunimentException {
  private static final long serialVersionUID = 1;

  private final transient List<Submission> submissions;
  private final Confirmation confirmation;

  /** Creates the error for a test. It has no records, so a real client cannot resume it. */
  public OutcomeUnknownException(MunimentException cause) {
    this(List.of(), Confirmation.RECEIPT, cause);
  }

  OutcomeUnknownException(
      List<Submission> submissions, Confirmation confirmation, MunimentException cause) {
    super(
        "the write may or may not be in the ledger; pass this exception to MunimentClient.resume: "
            + cause.getMessage(),
        cause);
    this.submissions = List.copyOf(submissions);
    this.confirmation = confirmation;
  }

  List<Submission> submissions() {
    if (Objects.requireNonNull(submissions, "a deserialised exception cannot be resumed")
        .isEmpty()) {
      throw new IllegalArgumentException("only an exception that a write threw can be resumed");
    }
    return submissions;
  }

  Confirmation confirmation() {
    return confirmation;
  }
}
