package muniment.client;

/** The members refused the client's certificate. Nothing was written. */
public final class CertificateRefusedException extends MunimentException {
  private static final long serialVersionUID = 1;

  /** Creates the error of a TLS alert, such as "bad_certificate". The cause may be null. */
  public CertificateRefusedException(String endpoint, String alert, Throwable cause) {
    super(
        endpoint
            + " refused this client's certificate ("
            + alert
            + "): check that your bureau's CA issued it"
            + " for its trust domain, and that it is neither expired nor revoked",
        cause);
  }
}
