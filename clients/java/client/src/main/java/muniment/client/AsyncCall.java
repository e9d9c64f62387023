package muniment.client;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;

/** A call on the client's executor. Cancelling its future interrupts it. */
final class AsyncCall<T> extends FutureTask<T> {
  private final Session session;
  private final Consumer<T> unclaimed;
  private final CompletableFuture<T> result = new CompletableFuture<>();

  private final PendingWrites.Write write =
      new PendingWrites.Write() {
        /** Without connections, the call fails at once, with the error that fits its records. */
        @Override
        void abort() {
          if (thread == null) {
            run();
          }
        }
      };

  AsyncCall(Session session, Callable<T> call) {
    this(session, call, _ -> {});
  }

  /** The last argument gets a result that came when the caller had already ended the future. */
  AsyncCall(Session session, Callable<T> call, Consumer<T> unclaimed) {
    super(call);
    this.session = session;
    this.unclaimed = unclaimed;
  }

  /** Starts a call for which closing the client waits. */
  CompletableFuture<T> startWrite() {
    session.pending().add(write);
    try {
      return start();
    } catch (RuntimeException | Error e) {
      session.pending().remove(write);
      throw e;
    }
  }

  CompletableFuture<T> start() {
    result.whenComplete(
        (value, error) -> {
          // A call that has started stays pending until it ends, since it may leave a correction.
          if (cancel(true) && write.thread == null) {
            session.pending().remove(write);
          }
        });
    session.executor().execute(session.inCallersContext(this));
    return result;
  }

  @Override
  public void run() {
    write.thread = Thread.currentThread();
    try {
      super.run();
    } finally {
      session.pending().remove(write);
    }
  }

  @Override
  protected void set(T value) {
    super.set(value);
    if (!result.complete(value)) {
      unclaimed.accept(value);
    }
  }

  @Override
  protected void setException(Throwable error) {
    super.setException(error);
    result.completeExceptionally(error);
  }
}
