package muniment.client;

/**
 * The base of every error that the client reports. The subclass says whether anything was written.
 */
public abstract sealed class MunimentException extends RuntimeException
    permits CertificateRefusedException,
        ConfigurationException,
        DeniedException,
        OutcomeUnknownException,
        PartialBatchException,
        ReceiptUnavailableException,
        RefusedException,
        SequenceConflictException,
        UnavailableException,
        VerificationException,
        WriterStoppedException {
  private static final long serialVersionUID = 1;

  MunimentException(String message, Throwable cause) {
    super(message, cause);
  }
}
