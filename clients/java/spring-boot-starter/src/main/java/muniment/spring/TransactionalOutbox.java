package muniment.spring;

import muniment.client.records.LedgerRecord;

/**
 * Adds records to the outbox in the current Spring transaction. In a unit test, pass {@code record
 * -> fake.submit(record).leaf()}, where {@code fake} is a {@link muniment.client.FakeClient}, and
 * set {@code muniment.outbox.relay=false}.
 *
 * <p>A transactional event listener must use the phase {@code BEFORE_COMMIT}. With JTA, pass your
 * connection to {@link muniment.client.OutboxDialect#add} instead.
 */
@FunctionalInterface
public interface TransactionalOutbox {
  /**
   * Inserts a record, and returns the id of its row. It reaches the ledger if the transaction
   * commits. Every failure is unchecked, so that it rolls the transaction back.
   *
   * @throws muniment.client.RefusedException if the record is invalid
   * @throws IllegalStateException if there is no transaction on the outbox's data source
   */
  long add(LedgerRecord record);
}
