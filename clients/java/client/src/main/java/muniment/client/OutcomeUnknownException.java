package muniment.client;

import java.util.List;
import java.util.Objects;

/**
 * A write was sent, but no response says whether it was appended. Pass this exception to {@link
 * MunimentClient#resume}. Submitting the records again instead may append them twice, unless they
 * have a stream position.
 *
 * <p>From {@link LedgerClient#permit}, it means that there is no permit. It cannot be resumed then:
 * the client finds out by itself whether the record was appended, and corrects it as not served.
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
    this(
        "the write may or may not be in the ledger; pass this exception to MunimentClient.resume",
        submissions,
        confirmation,
        cause);
  }

  private OutcomeUnknownException(
      String advice, List<Submission> submissions, Confirmation confirmation, Throwable cause) {
    super(advice + ": " + cause.getMessage(), cause);
    this.submissions = List.copyOf(submissions);
    this.confirmation = confirmation;
  }

  /** Returns the error of a permit. It has no records, so nobody can resume them as served. */
  static OutcomeUnknownException ofPermit(Throwable cause) {
    String advice =
        "there is no permit, so serve nothing; if its record is in the ledger, the client corrects"
            + " it as not served";
    return new OutcomeUnknownException(advice, List.of(), Confirmation.RECEIPT, cause);
  }

  List<Submission> submissions() {
    if (Objects.requireNonNull(submissions, "a deserialised exception cannot be resumed")
        .isEmpty()) {
      throw new IllegalArgumentException(
          "only an exception that a write threw can be resumed, and not that of a permit");
    }
    return submissions;
  }

  Confirmation confirmation() {
    return confirmation;
  }
}
