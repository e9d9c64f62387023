package muniment.client;

import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.TimeUnit;

/** A streaming call whose responses one thread polls. At most two responses are buffered. */
final class StreamCall<Q, T> {
  private final Connection connection;
  private final ClientCall<Q, T> call;
  private final Queue<T> responses = new ArrayDeque<>();
  private StatusRuntimeException end;
  private boolean woken;

  StreamCall(Connection connection, MethodDescriptor<Q, T> method) {
    this.connection = connection;
    call = connection.channel().newCall(method, CallOptions.DEFAULT);
    call.start(new Listener(), new Metadata());
    call.request(2);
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
   * Returns the next response, or null at the deadline or after {@link #wake}.
   *
   * @throws StatusRuntimeException once the call has ended and every response was taken
   */
  T poll(Deadline deadline) throws InterruptedException {
    T response = take(deadline);
    if (response != null) {
      call.request(1);
    }
    return response;
  }

  private synchronized T take(Deadline deadline) throws InterruptedException {
    while (responses.isEmpty() && end == null && !woken && !deadline.isExpired()) {
      TimeUnit.NANOSECONDS.timedWait(this, Deadlines.nanosLeft(deadline));
    }
    woken = false;
    if (responses.isEmpty() && end != null) {
      throw end;
    }
    return responses.poll();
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
