package muniment.client;

import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import muniment.v1.Header.ResponseHeader;

/**
 * A relay's calls of one method, side by side. Unlike a {@link Pipeline}, each request may have a
 * refusal of its own, and only the bureau's own nodes are called: NOT_FOUND and the ledger's time
 * have no proof, and a lie about either would cause a duplicate. Used by one thread.
 */
final class OutboxCalls<Q, T> {
  private final Cluster cluster;
  private final MethodDescriptor<Q, T> method;
  private final List<Q> requests;
  private final Function<T, ResponseHeader> header;
  private final Attempts attempts;
  private final List<Outcome<T>> outcomes;
  private final Queue<Integer> unanswered = new PriorityQueue<>();

  /** A response, or a refusal that another try would get too. The other one is null. */
  record Outcome<T>(T response, RefusedException refusal) {}

  OutboxCalls(
      MunimentClient client,
      MethodDescriptor<Q, T> method,
      List<Q> requests,
      Function<T, ResponseHeader> header) {
    this.cluster = client.session().cluster();
    this.method = method;
    this.requests = requests;
    this.header = header;
    // An unsigned write goes to another bureau's node only if no endpoint is the bureau's own.
    attempts = Attempts.ofWrite(cluster, method, client.deadline(), false);
    outcomes = new ArrayList<>(Collections.nCopies(requests.size(), null));
    for (int i = 0; i < requests.size(); i++) {
      unanswered.add(i);
    }
  }

  /** Returns one outcome for each request, in order. A retry sends the identical request. */
  List<Outcome<T>> run() {
    return attempts.run(this::runAt).message();
  }

  private List<Outcome<T>> runAt(Connection connection) {
    if (!connection.isOwn()) {
      throw new ConfigurationException(
          "no endpoint is a node of the relay's own bureau: add one to its context");
    }
    Queue<Call> inFlight = new ArrayDeque<>();
    while (!unanswered.isEmpty()) {
      Call call = new Call(unanswered.remove());
      ClientCalls.asyncUnaryCall(
          attempts.newCall(connection, method), requests.get(call.index), call);
      inFlight.add(call);
    }
    StatusRuntimeException failure = null;
    for (Call call : inFlight) {
      try {
        outcomes.set(call.index, call.await(connection.endpoint()));
      } catch (StatusRuntimeException e) {
        unanswered.add(call.index);
        failure = failure == null ? e : failure;
      }
    }
    if (failure != null) {
      throw failure;
    }
    return outcomes;
  }

  private final class Call implements StreamObserver<T> {
    private final int index;
    private final CompletableFuture<T> response = new CompletableFuture<>();

    Call(int index) {
      this.index = index;
    }

    /** Waits until the call ends, which it does at its deadline at the latest. */
    Outcome<T> await(String endpoint) {
      try {
        T message = response.get();
        cluster.checkHeader(endpoint, header.apply(message));
        return new Outcome<>(message, null);
      } catch (ExecutionException e) {
        Throwable cause = e.getCause();
        RefusedException refusal =
            Optional.ofNullable(StatusProto.fromThrowable(cause))
                .flatMap(status -> RefusedException.from(endpoint, status))
                .orElse(null);
        if (refusal != null && refusal.reason().retry == Reason.Retry.NO) {
          return new Outcome<>(null, refusal);
        }
        throw Status.fromThrowable(cause).asRuntimeException(Status.trailersFromThrowable(cause));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw Status.CANCELLED.withCause(e).asRuntimeException();
      }
    }

    @Override
    public void onNext(T message) {
      response.complete(message);
    }

    @Override
    public void onError(Throwable error) {
      response.completeExceptionally(error);
    }

    @Override
    public void onCompleted() {
      if (!response.isDone()) {
        onError(Status.INTERNAL.withDescription("the response is missing").asRuntimeException());
      }
    }
  }
}
