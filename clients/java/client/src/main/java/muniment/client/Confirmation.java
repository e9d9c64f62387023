package muniment.client;

/** What a write waits for. */
public enum Confirmation {
  /** A receipt, which the client verifies. This is the default. */
  RECEIPT,
  /** Only a member's acknowledgement that the record is durable. The result is unproven. */
  COMMIT
}
