package muniment.client;

import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.TimeUnit;

/** A streaming call whose responses one thread polls. */
final class StreamCall<Q, T> {
  private final Connection connection;
  private final ClientCall<Q, T> call;
  private final Queue<T> responses = new ArrayDeque<>();
  private StatusRuntimeException end;
  private boolean woken;

  /** Starts a call that buffers at most so many responses. */
  StreamCall(Connection connection, MethodDescriptor<Q, T> method, int buffered) {
    this.connection = connection;
    call = connection.calls().newCall(method, CallOptions.DEFAULT);
    call.start(new Listener(), new Metadata());
    call.request(buffered);
  }

  Connection connection() {
    return connection;
  }

  void send(Q request) {
    call.sendMessage(request);
  }

  void sendLast(Q request) {
    call.sendMessage(request);
    call.halfClose();
  }

  /**
   * Waits for a response, and returns up to {@code max} of those that are here. Returns none at the
   * deadline or after {@link #wake}.
   *
   * @throws StatusRuntimeException once the call has ended and every response was taken
   */
  List<T> poll(Deadline deadline, int max) throws InterruptedException {
    List<T> taken = take(deadline, max);
    if (!taken.isEmpty()) {
      call.request(taken.size());
    }
    return taken;
  }

  private synchronized List<T> take(Deadline deadline, int max) throws InterruptedException {
    while (responses.isEmpty() && end == null && !woken && !deadline.isExpired()) {
      TimeUnit.NANOSECONDS.timedWait(this, Deadlines.nanosLeft(deadline));
    }
    woken = false;
    if (responses.isEmpty() && end != null) {
      throw end;
    }
    List<T> taken = new ArrayList<>();
    while (taken.size() < max && !responses.isEmpty()) {
      taken.add(responses.remove());
    }
    return taken;
  }

  /** Makes the current or the next poll return. Any thread may call it. */
  synchronized void wake() {
    woken = true;
    notifyAll();
  }

  synchronized boolean hasEnded() {
    return end != null;
  }

  void cancel() {
    call.cancel("the client no longer needs this call", null);
  }

  private final class Listener extends ClientCall.Listener<T> {
    @Override
    public void onMessage(T response) {
      synchronized (StreamCall.this) {
        responses.add(response);
        StreamCall.this.notifyAll();
      }
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      Status failure =
          status.isOk() ? Status.UNAVAILABLE.withDescription("the stream ended early") : status;
      synchronized (StreamCall.this) {
        end = failure.asRuntimeException(trailers);
        StreamCall.this.notifyAll();
      }
    }
  }
}
