package muniment.client;

/**
 * A response failed verification or broke the schema. The client never retries this: a member, the
 * network or the trust file is wrong. A write may be in the ledger. Keep the state directory and
 * notify the operators.
 */
public final class VerificationException extends MunimentException {
  private static final long serialVersionUID = 1;

  /** Creates the error of a response from this endpoint. */
  public VerificationException(String endpoint, String problem) {
    super("the response of " + endpoint + " failed verification: " + problem, null);
  }

  VerificationException(String endpoint, Exception cause) {
    super("the response of " + endpoint + " failed verification: " + cause.getMessage(), cause);
  }
}
