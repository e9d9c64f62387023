package muniment.client;

/** Learns the leaves of an outbox's rows, for example to fetch their receipts. */
@FunctionalInterface
public interface OutboxListener {
  /**
   * Called on the relay's thread after a row is marked as sent, so it must be quick. An exception
   * is logged. A crash can skip the call, and two relays can both make it: the row's column {@code
   * leaf} is the lasting record.
   */
  void sent(long rowId, long leaf);
}
