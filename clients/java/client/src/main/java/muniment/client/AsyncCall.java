package muniment.client;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;

/** A call on the client's executor. Cancelling its future interrupts it. */
final class AsyncCall<T> extends FutureTask<T> {
  private final Session session;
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
    super(call);
    this.session = session;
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
          if (cancel(true)) {
            session.pending().remove(write);
          }
        });
    session.executor().execute(session.inCallersContext(this));
    return result;
  }

  @Override
  public void run() {
    write.thread = Thread.currentThread();
    super.run();
  }

  @Override
  protected void set(T value) {
    super.set(value);
    result.complete(value);
    session.pending().remove(write);
  }

  @Override
  protected void setException(Throwable error) {
    super.setException(error);
    result.completeExceptionally(error);
    session.pending().remove(write);
  }
}
