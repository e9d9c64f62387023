package muniment.client;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import muniment.client.records.LedgerRecord;

/**
 * Appends any number of records in order, with a bounded number in flight. A lost connection or a
 * change of leader only pauses it. The client's deadline limits the time without progress.
 * Thread-safe.
 *
 * <p>After the first record that is not appended, nothing later is. Futures complete in order on
 * the writer's thread, so their callbacks must not block or call this writer.
 *
 * <pre>{@code
 * try (RecordWriter writer = client.writer()) {
 *   for (Row row : rows) {
 *     writer.submit(row.toRecord()).thenAccept(written -> row.markSent(written.leaf()));
 *   }
 * }
 * }</pre>
 */
public final class RecordWriter implements AutoCloseable {
  private final Writes writes;
  private final Window window = new Window();
  private final StreamSender sender;
  private final Thread thread;

  RecordWriter(Session session, Confirmation confirmation, Duration timeout) {
    writes = session.writes();
    sender = new StreamSender(session, window, confirmation, timeout);
    thread = Threads.daemon("muniment-writer", sender);
    thread.start();
  }

  /**
   * Queues a record, and blocks while 2,048 records or 2 MiB are in flight.
   *
   * @throws WriterStoppedException if an earlier record failed
   */
  public CompletableFuture<Submitted> submit(LedgerRecord record) {
    CompletableFuture<Submitted> result = window.add(writes.prepare(List.of(record)));
    sender.wake();
    return result;
  }

  /**
   * Waits for the result of every queued record. An interrupt does not end the wait.
   *
   * @throws MunimentException the first error of any record
   */
  @Override
  public void close() {
    if (Thread.currentThread() == thread) {
      throw new IllegalStateException("a callback cannot close its own writer");
    }
    window.close();
  }
}
