package muniment.client;

import io.grpc.CallOptions;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import muniment.v1.LedgerServiceGrpc;
import muniment.v1.Submit.Level;
import muniment.v1.Submit.SubmitEachRequest;
import muniment.v1.Submit.SubmitEachResponse;

/**
 * Sends the single writes of concurrent callers over one connection together, as "Combined calls"
 * in {@code docs/clients/README.md} describes. Thread-safe.
 *
 * <p>It has no thread or timer. The first caller of a group waits until the group is due, and sends
 * it. So interceptors see the call in that caller's context.
 */
final class Combiner {
  private static final int ITEMS_MAX = 128;
  private static final int BYTES_MAX = (1 << 20) - 512;
  private static final int BYTES_AROUND_ITEM = 40;

  /** How long after one call the next is sent, if no call returns before. */
  private static final Duration SEND_INTERVAL = Duration.ofMillis(2);

  /** A try with less time goes alone, because it would cut the others' tries short. */
  private static final Duration SHARED_TIMEOUT_MIN = Duration.ofSeconds(5);

  /** What all writes of one call have in common. */
  record Kind(Level level, boolean isSigned) {}

  private final Connection connection;
  private final Function<List<Submission>, SubmitEachRequest> encode;

  /** The group that new callers join, or null. */
  private Group open;

  private int callsInFlight;
  private Deadline nextSend = Deadlines.after(Duration.ZERO);

  /** The writes of one call. They change only while the group is open. */
  private static final class Group {
    final List<Submission> submissions = new ArrayList<>();
    final List<Deadline> deadlines = new ArrayList<>();
    final CountDownLatch due = new CountDownLatch(1);
    final CompletableFuture<SubmitEachResponse> response = new CompletableFuture<>();
    int bytes;

    /** Returns the submission's index in the call. */
    int add(Submission submission, Deadline deadline) {
      submissions.add(submission);
      deadlines.add(deadline);
      bytes += sizeOf(submission);
      return submissions.size() - 1;
    }

    boolean hasRoomFor(Submission submission) {
      return submissions.size() < ITEMS_MAX && bytes + sizeOf(submission) <= BYTES_MAX;
    }

    private static int sizeOf(Submission submission) {
      return submission.sent.getFirst().record.size() + BYTES_AROUND_ITEM;
    }
  }

  /** Where a caller's write is. */
  private record Seat(Group group, int index) {}

  Combiner(Connection connection, Function<List<Submission>, SubmitEachRequest> encode) {
    this.connection = connection;
    this.encode = encode;
  }

  /**
   * Makes one try of a submission of one record. Another thread may read the submission even after
   * this has thrown, so it must never change.
   *
   * @return the response, with only this record's result
   * @throws StatusRuntimeException if the call fails, or this caller no longer waits for it
   */
  SubmitEachResponse submit(Submission submission, Duration timeout) {
    Deadline deadline = Deadlines.after(timeout);
    if (timeout.compareTo(SHARED_TIMEOUT_MIN) < 0) {
      return submitAlone(submission, deadline);
    }

    Seat seat = join(submission, deadline);
    if (seat.index() == 0) {
      sendWhenDue(seat.group());
    }

    try {
      return awaitResult(seat);
    } catch (StatusRuntimeException e) {
      boolean mayBeAboutAnother = isFinalRefusal(e) && seat.group().submissions.size() > 1;
      if (mayBeAboutAnother) {
        return submitAlone(submission, deadline);
      }
      throw e;
    }
  }

  private SubmitEachResponse submitAlone(Submission submission, Deadline deadline) {
    Group group = new Group();
    int index = group.add(submission, deadline);

    send(group);
    return awaitResult(new Seat(group, index));
  }

  private synchronized Seat join(Submission submission, Deadline deadline) {
    if (open != null && !open.hasRoomFor(submission)) {
      open.due.countDown();
      open = null;
    }
    if (open == null) {
      open = new Group();
    }
    return new Seat(open, open.add(submission, deadline));
  }

  /** The others depend on this caller, so an interrupt only makes it send sooner. */
  private void sendWhenDue(Group group) {
    boolean wasInterrupted = false;
    try {
      group.due.await(nanosUntilDue(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException _) {
      wasInterrupted = true;
    }

    send(group);
    if (wasInterrupted) {
      Thread.currentThread().interrupt();
    }
  }

  private synchronized long nanosUntilDue() {
    return callsInFlight == 0 ? 0 : Deadlines.nanosLeft(nextSend);
  }

  private void send(Group group) {
    noteSent(group);

    UnaryResponse<SubmitEachResponse> response = new UnaryResponse<>();
    try {
      // The fork keeps this caller's span, but its cancellation does not end the others' call.
      Context.current().fork().run(() -> start(group, response));
    } catch (RuntimeException | Error e) {
      response.onError(e);
    }

    // Callers wake only after the call is counted as returned. So a lone caller's next write finds
    // none in flight.
    response.whenComplete(
        (message, error) -> {
          noteReturned();
          if (error == null) {
            group.response.complete(message);
          } else {
            group.response.completeExceptionally(error);
          }
        });
  }

  private void start(Group group, UnaryResponse<SubmitEachResponse> response) {
    SubmitEachRequest request = encode.apply(group.submissions);
    CallOptions options = CallOptions.DEFAULT.withDeadline(Collections.min(group.deadlines));

    var call = connection.calls().newCall(LedgerServiceGrpc.getSubmitEachMethod(), options);
    ClientCalls.asyncUnaryCall(call, request, response);
  }

  private synchronized void noteSent(Group group) {
    if (open == group) {
      open = null;
    }
    callsInFlight++;
    nextSend = Deadlines.after(SEND_INTERVAL);
  }

  private synchronized void noteReturned() {
    callsInFlight--;
    if (open != null) {
      open.due.countDown();
    }
  }

  private SubmitEachResponse awaitResult(Seat seat) {
    SubmitEachResponse response = UnaryResponse.await(seat.group().response);

    int expected = seat.group().submissions.size();
    if (response.getResultsCount() != expected) {
      throw new VerificationException(
          connection.endpoint(),
          response.getResultsCount() + " results for " + expected + " records");
    }
    return response.toBuilder()
        .clearResults()
        .addResults(response.getResults(seat.index()))
        .build();
  }

  /** Returns whether the member wrote nothing, and would refuse the same call again. */
  private boolean isFinalRefusal(StatusRuntimeException e) {
    return Attempts.refusalOf(connection, e)
        .map(RefusedException::reason)
        .filter(reason -> reason.retry == Reason.Retry.NO && !reason.mayHaveWritten)
        .isPresent();
  }
}
