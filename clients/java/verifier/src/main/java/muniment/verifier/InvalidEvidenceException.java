package muniment.verifier;

import java.util.Locale;

/** A receipt, answer, checkpoint, leaf or trust file failed a check. */
public final class InvalidEvidenceException extends Exception {
  private static final long serialVersionUID = 1;

  private final Step step;
  private final Outcome outcome;
  private final String reason;

  InvalidEvidenceException(Step step, Outcome outcome, String reason) {
    super((outcome + " at step " + step).toLowerCase(Locale.ROOT) + ": " + reason);
    this.step = step;
    this.outcome = outcome;
    this.reason = reason;
  }

  /** Creates a failure of code that several steps share. {@link Step#run} sets the step. */
  InvalidEvidenceException(Outcome outcome, String reason) {
    this(Step.FORMAT, outcome, reason);
  }

  static void require(boolean condition, Outcome outcome, String reason)
      throws InvalidEvidenceException {
    Step.FORMAT.require(condition, outcome, reason);
  }

  /** Returns the step that failed. */
  public Step step() {
    return step;
  }

  /** Returns what the failure means. */
  public Outcome outcome() {
    return outcome;
  }

  String reason() {
    return reason;
  }
}
