package muniment.client;

import io.grpc.Context;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/** The response of a unary call. It completes at the call's deadline at the latest. */
final class UnaryResponse<T> extends CompletableFuture<T> implements StreamObserver<T> {
  /**
   * Waits for a response, which other threads may wait for too.
   *
   * @throws StatusRuntimeException if the call fails. The code is CANCELLED if this thread is
   *     interrupted or its gRPC context is cancelled, neither of which ends the call
   */
  static <T> T await(CompletableFuture<T> response) {
    CompletableFuture<T> own = response.copy();
    Context context = Context.current();
    Context.CancellationListener giveUp =
        _ -> own.completeExceptionally(cancelled(context.cancellationCause()));

    context.addListener(giveUp, Runnable::run);
    try {
      return own.get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof RuntimeException failure
          ? failure
          : Status.fromThrowable(e.getCause()).asRuntimeException();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw cancelled(e);
    } finally {
      context.removeListener(giveUp);
    }
  }

  private static StatusRuntimeException cancelled(Throwable cause) {
    return Status.CANCELLED.withCause(cause).asRuntimeException();
  }

  @Override
  public void onNext(T message) {
    complete(message);
  }

  @Override
  public void onError(Throwable error) {
    completeExceptionally(error);
  }

  @Override
  public void onCompleted() {
    if (!isDone()) {
      onError(Status.INTERNAL.withDescription("the response is missing").asRuntimeException());
    }
  }
}
