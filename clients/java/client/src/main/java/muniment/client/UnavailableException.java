package muniment.client;

/**
 * No member completed the call before the deadline, or the call was interrupted. Nothing was
 * written.
 */
public final class UnavailableException extends MunimentException {
  private static final long serialVersionUID = 1;

  /** Creates the error with this message. The cause may be null. */
  public UnavailableException(String message, Throwable cause) {
    super(message, cause);
  }
}
