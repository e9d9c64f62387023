package muniment.client;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/** The records of a {@link RecordWriter} that have no result yet, in order. Thread-safe. */
final class Window {
  private static final int RECORDS_MAX = 2048;
  private static final int BYTES_MAX = 2 << 20;

  /** One record under its own request id. */
  record Item(Submission submission, CompletableFuture<Submitted> result) {
    Submission.Slot slot() {
      return submission.slots.get(0);
    }
  }

  private final List<Item> items = new ArrayList<>();
  private final CompletableFuture<Void> finished = new CompletableFuture<>();
  private int bytes;
  private boolean closed;
  private MunimentException stoppedBy;
  private MunimentException firstError;

  synchronized CompletableFuture<Submitted> add(Submission submission) {
    try {
      while (stoppedBy == null && !closed && (items.size() >= RECORDS_MAX || bytes >= BYTES_MAX)) {
        wait();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new UnavailableException("SubmitStream: the thread was interrupted", e);
    }
    if (stoppedBy != null) {
      throw new WriterStoppedException(stoppedBy);
    }
    if (closed) {
      throw new IllegalStateException("the writer is closed");
    }
    Item item = new Item(submission, new CompletableFuture<>());
    items.add(item);
    bytes += item.slot().record.size();
    notifyAll();
    return item.result();
  }

  /** Waits for a record. Returns false once the window is closed and empty. */
  synchronized boolean awaitRecord() throws InterruptedException {
    while (items.isEmpty() && !closed) {
      wait();
    }
    return !items.isEmpty();
  }

  /** Returns the records after the first {@code count}. */
  synchronized List<Item> after(int count) {
    return List.copyOf(items.subList(count, items.size()));
  }

  synchronized List<Item> first(int count) {
    return List.copyOf(items.subList(0, count));
  }

  /** Removes the first records. The caller completes their futures. */
  synchronized void remove(int count) {
    List<Item> removed = items.subList(0, count);
    removed.forEach(item -> bytes -= item.slot().record.size());
    removed.clear();
    notifyAll();
  }

  /** Fails a record's future, and remembers the first error for {@link #close}. */
  void fail(Item item, MunimentException error) {
    synchronized (this) {
      firstError = Objects.requireNonNullElse(firstError, error);
    }
    item.result().completeExceptionally(error);
  }

  /** Accepts no more records, and returns those that are left. */
  synchronized List<Item> stop(MunimentException cause) {
    stoppedBy = cause;
    notifyAll();
    return after(0);
  }

  /** Notes that every future is complete. */
  void finish() {
    finished.complete(null);
  }

  void whenFinished(Runnable action) {
    finished.thenRun(action);
  }

  /** Accepts no more records. The writer's thread ends once the others have their results. */
  synchronized void stopAccepting() {
    closed = true;
    notifyAll();
  }

  void close() {
    stopAccepting();
    finished.join();
    synchronized (this) {
      MunimentException error = firstError;
      firstError = null;
      if (error != null) {
        throw error;
      }
    }
  }
}
