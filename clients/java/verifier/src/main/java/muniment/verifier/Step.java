package muniment.verifier;

/** The steps of a verification, in their order. */
public enum Step {
  /** Reading the trust file. */
  TRUST,
  /** Reading the receipt or checkpoint. */
  FORMAT,
  /** Comparing origin and suite with the trust file. */
  LEDGER,
  /** Reading the leaf's stub. */
  STUB,
  /** Comparing the record with its stub. */
  RECORD,
  /** Recomputing the stub's content digest. */
  CONTENT,
  /** Following the path from the leaf to the root. */
  INCLUSION,
  /** Following the handovers to epochs that the trust file lacks. */
  HANDOVER,
  /** Finding the checkpoint's member list. */
  MEMBERS,
  /** Verifying the checkpoint's signatures. */
  COSIGNATURES,
  /** Verifying who signed for the record. */
  ADMISSION;

  /** A check whose failure belongs to a step. */
  interface Check<T> {
    T run() throws InvalidEvidenceException;
  }

  /** Runs a check, and reports its failure as one of this step. */
  <T> T run(Check<T> check) throws InvalidEvidenceException {
    try {
      return check.run();
    } catch (InvalidEvidenceException e) {
      throw new InvalidEvidenceException(this, e.outcome(), e.reason());
    }
  }

  /** Fails at this step unless the condition is true. */
  void require(boolean condition, Outcome outcome, String reason) throws InvalidEvidenceException {
    if (!condition) {
      throw new InvalidEvidenceException(this, outcome, reason);
    }
  }
}
