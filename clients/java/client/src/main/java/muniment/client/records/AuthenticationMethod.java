package muniment.client.records;

/** How an actor was authenticated. */
public enum AuthenticationMethod {
  // The order is that of the schema's numbers.
  /** Not stated, or a value of a later schema. */
  UNSPECIFIED,
  /** By an X.509 certificate. */
  CERTIFICATE,
  /** By a password. */
  PASSWORD,
  /** By a one-time code or token. */
  TOKEN,
  /** By a face match done elsewhere. */
  FACE_MATCH,
  /** By another platform. */
  FEDERATED
}
