package muniment.verifier;

/** The steps of a verification: those of a receipt in their order, then those only answers have. */
public enum Step {
  /** Reading the trust file. */
  TRUST,
  /** Reading the receipt, answer or checkpoint. */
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
  ADMISSION,
  /** Comparing a page's statement with the ledger and the checkpoint. */
  STATEMENT,
  /** Comparing a page's statement with the question. */
  QUESTION,
  /** Checking that the pages cover the tree without a gap. */
  RANGE,
  /** Comparing a page's records with its statement. */
  LEAVES,
  /** Verifying the signatures of a page's statement. */
  SIGNATURES,
  /** Checking that a record matches the question. */
  MATCH;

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
