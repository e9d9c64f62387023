package muniment.client;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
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
  private final Function<LedgerRecord, CompletableFuture<Submitted>> submit;
  private final Runnable close;

  RecordWriter(Function<LedgerRecord, CompletableFuture<Submitted>> submit, Runnable close) {
    this.submit = submit;
    this.close = close;
  }

  /** Starts a writer whose thread sends to the ledger. Closing the client waits for that thread. */
  static RecordWriter open(Session session, Confirmation confirmation, Duration timeout) {
    Window window = new Window();
    StreamSender sender = new StreamSender(session, window, confirmation, timeout);
    PendingWrites.Write write =
        new PendingWrites.Write() {
          @Override
          void drain() {
            window.stopAccepting();
          }
        };
    window.whenFinished(() -> session.pending().remove(write));
    write.thread = Threads.daemon("muniment-writer", session.inCallersContext(sender));
    session.pending().add(write);
    write.thread.start();
    return new RecordWriter(
        record -> {
          var result = window.add(session.writes().prepare(List.of(record)));
          sender.wake();
          return result;
        },
        () -> {
          if (Thread.currentThread() == write.thread) {
            throw new IllegalStateException("a callback cannot close its own writer");
          }
          window.close();
        });
  }

  /**
   * Queues a record, and blocks while 2,048 records or 2 MiB are in flight.
   *
   * @throws WriterStoppedException if an earlier record failed
   */
  public CompletableFuture<Submitted> submit(LedgerRecord record) {
    return submit.apply(record);
  }

  /**
   * Waits for the result of every queued record. An interrupt does not end the wait.
   *
   * @throws MunimentException the first error of any record
   */
  @Override
  public void close() {
    close.run();
  }
}
