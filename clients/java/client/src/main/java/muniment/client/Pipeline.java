package muniment.client;

import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import java.util.ArrayDeque;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.function.Function;
import java.util.function.ObjIntConsumer;
import java.util.stream.IntStream;
import muniment.v1.Header.ResponseHeader;

/**
 * Reads of one method that run side by side, so that they share their round trips. They also share
 * one {@link Attempts}: after a failure, all that have no response go to the next member together.
 * Used by one thread.
 */
final class Pipeline<Q, T> {
  private static final int IN_FLIGHT_MAX = 256;

  private final Cluster cluster;
  private final MethodDescriptor<Q, T> method;
  private final List<Q> requests;
  private final Function<T, ResponseHeader> header;

  /** The indexes of the requests that are neither answered nor in flight. */
  private final Queue<Integer> unsent = new PriorityQueue<>();

  Pipeline(
      Cluster cluster,
      MethodDescriptor<Q, T> method,
      List<Q> requests,
      Function<T, ResponseHeader> header) {
    this.cluster = cluster;
    this.method = method;
    this.requests = requests;
    this.header = header;
    IntStream.range(0, requests.size()).forEach(unsent::add);
  }

  /**
   * Passes each response to the action once, with its request's index. If a member's refusal is
   * thrown, it is of the first request without a response.
   */
  void run(Deadline deadline, ObjIntConsumer<Cluster.Response<T>> action) {
    if (!unsent.isEmpty()) {
      Attempts attempts = Attempts.ofRead(cluster, method, requests.get(0), deadline);
      attempts.run(connection -> runAt(connection, attempts, action));
    }
  }

  private Void runAt(
      Connection connection, Attempts attempts, ObjIntConsumer<Cluster.Response<T>> action) {
    Queue<Call<T>> inFlight = new ArrayDeque<>();
    StatusRuntimeException failure = null;
    do {
      while (failure == null && inFlight.size() < IN_FLIGHT_MAX && !unsent.isEmpty()) {
        Call<T> call = new Call<>(unsent.remove(), new UnaryResponse<>());
        ClientCalls.asyncUnaryCall(
            attempts.newCall(connection, method), requests.get(call.index), call.response);
        inFlight.add(call);
      }
      Call<T> call = inFlight.remove();
      try {
        T message = UnaryResponse.await(call.response);
        cluster.checkHeader(connection.endpoint(), header.apply(message));
        action.accept(new Cluster.Response<>(connection.endpoint(), message), call.index);
      } catch (StatusRuntimeException e) {
        unsent.add(call.index);
        failure = failure == null ? e : failure;
      }
    } while (!inFlight.isEmpty() || (failure == null && !unsent.isEmpty()));
    if (failure != null) {
      throw failure;
    }
    return null;
  }

  private record Call<T>(int index, UnaryResponse<T> response) {}
}
