package muniment.verifier;

/** Why evidence was not accepted. */
public enum Outcome {
  /** The bytes are not evidence of the expected kind, or are incomplete. */
  MALFORMED(2),
  /** The parts contradict each other, their signatures or the trust file. */
  TAMPERED(3),
  /** This verifier or this trust file cannot decide. A newer one may. */
  UNDECIDABLE(5);

  private final int exitCode;

  Outcome(int exitCode) {
    this.exitCode = exitCode;
  }

  /** Returns the exit code of {@code muniment verify} for this outcome. */
  public int exitCode() {
    return exitCode;
  }
}
