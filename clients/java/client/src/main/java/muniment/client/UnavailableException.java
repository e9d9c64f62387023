package muniment.client;

/**
 * No member completed the call before the deadline, or the call was interrupted. Nothing was
 * written.
 */
public final class UnavailableException extends MunimentException {
  private static final long serialVersionUID = 1;

  UnavailableException(String message, Throwable cause) {
    super(message, cause);
  }
}
