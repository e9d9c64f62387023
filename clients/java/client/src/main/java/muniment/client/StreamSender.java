package muniment.client;

import static java.util.stream.Collectors.toUnmodifiableList;

import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.function.Supplier;
import muniment.client.Submission.Slot;
import muniment.client.Window.Item;
import muniment.v1.LedgerServiceGrpc;
import muniment.v1.Submit.Level;
import muniment.v1.Submit.SubmitResult;
import muniment.v1.Submit.SubmitStreamRequest;
import muniment.v1.Submit.SubmitStreamResponse;

/**
 * The thread of a {@link RecordWriter}: sends its window over as many {@code SubmitStream} calls as
 * it takes.
 *
 * <p>Each step sends all new records, and then proves all results that have arrived as one group.
 * The further away the member is, the larger the groups become.
 */
final class StreamSender implements Runnable {
  private static final int MESSAGE_RECORDS_MAX = 256;
  private static final int MESSAGE_BYTES_MAX = 256 << 10;
  private static final int RESPONSES_MAX = 256;
  private static final MethodDescriptor<SubmitStreamRequest, SubmitStreamResponse> METHOD =
      LedgerServiceGrpc.getSubmitStreamMethod();

  private final Session session;
  private final Writes writes;
  private final Window window;
  private final Confirmation confirmation;
  private final Duration timeout;

  private volatile StreamCall<SubmitStreamRequest, SubmitStreamResponse> call;
  private boolean signed;

  /** The position of the window's first record in the current call. */
  private long position;

  /** How many of the window's records the current call has sent. */
  private int inFlight;

  /** Null after progress: the deadline then starts again. */
  private Attempts attempts;

  private Deadline responseDue;

  StreamSender(Session session, Window window, Confirmation confirmation, Duration timeout) {
    this.session = session;
    this.writes = session.writes();
    this.window = window;
    this.confirmation = confirmation;
    this.timeout = timeout;
  }

  /** Tells the thread that the window has a new record. */
  void wake() {
    var current = call;
    if (current != null) {
      current.wake();
    }
  }

  @Override
  public void run() {
    try {
      while (window.awaitRecord()) {
        step();
      }
    } catch (MunimentException e) {
      stop(e);
    } catch (InterruptedException | RuntimeException e) {
      stop(new UnavailableException("SubmitStream: " + e, e));
    } finally {
      disconnect();
      window.finish();
    }
  }

  private void step() throws InterruptedException {
    if (attempts == null) {
      attempts = writes.attempts(METHOD, Deadlines.after(timeout));
      if (call != null) {
        responseDue = attempts.tryDeadline(call.connection().member());
      }
    }
    // A call drains when its member is avoided, or the own member is back.
    boolean drains = position > 0 && attempts.prefersAnother(call.connection().member());
    if (call != null && inFlight == 0 && (drains || call.hasEnded())) {
      disconnect();
    }
    if (call == null) {
      Connection connection = attempts.next();
      signed = attempts.signsFor(connection);
      responseDue = attempts.tryDeadline(connection.member());
      call = new StreamCall<>(connection, METHOD, RESPONSES_MAX);
    }
    if (!drains || inFlight == 0) {
      send(window.after(inFlight));
    }
    try {
      List<SubmitStreamResponse> responses = call.poll(responseDue, RESPONSES_MAX);
      if (!responses.isEmpty()) {
        accept(responses);
      } else if (responseDue.isExpired()) {
        throw Status.DEADLINE_EXCEEDED.withDescription("no response in time").asRuntimeException();
      }
    } catch (StatusRuntimeException e) {
      recover(e);
    }
  }

  /**
   * Sends records in messages of bounded size. A signed message is one admission, so a decision
   * goes alone.
   */
  private void send(List<Item> items) {
    List<Submission> message = new ArrayList<>();
    int bytes = 0;
    for (Item item : items) {
      boolean alone = signed && !item.slot().record.isFact();
      if (alone || message.size() == MESSAGE_RECORDS_MAX || bytes >= MESSAGE_BYTES_MAX) {
        flush(message);
        bytes = 0;
      }
      message.add(item.submission());
      bytes += item.slot().record.size();
      if (alone) {
        flush(message);
      }
    }
    flush(message);
  }

  private void flush(List<Submission> message) {
    if (message.isEmpty()) {
      return;
    }
    SubmitStreamRequest.Builder request =
        SubmitStreamRequest.newBuilder()
            .setPosition(position + inFlight)
            .setAdmission(writes.admission(signed, message));
    for (Submission each : message) {
      request
          .addItemsBuilder()
          .setRequestId(each.requestId)
          .setRecord(each.slots.get(0).record.encoded());
    }
    inFlight += message.size();
    message.clear();
    call.send(request.build());
  }

  private void accept(List<SubmitStreamResponse> responses) {
    String endpoint = call.connection().endpoint();
    List<Item> sent = window.first(inFlight);
    int count = 0;
    for (SubmitStreamResponse response : responses) {
      session.cluster().checkHeader(endpoint, response.getHeader());
      if (response.getPosition() != position + count
          || response.getResultsCount() > inFlight - count) {
        throw new VerificationException(
            endpoint, "the results do not continue at position " + (position + count));
      }
      for (SubmitResult result : response.getResultsList()) {
        writes.settle(sent.get(count++).slot(), endpoint, result);
      }
    }
    deliver(sent.subList(0, count));
    position += count;
    inFlight -= count;
  }

  /**
   * Completes the window's first records, after committing or looking up those that are not
   * settled.
   */
  private void deliver(List<Item> items) {
    for (Item item : items) {
      writes.commit(item.submission(), Level.LEVEL_COMMITTED, Deadlines.after(timeout));
    }
    List<Slot> slots = items.stream().map(Item::slot).collect(toUnmodifiableList());
    Iterator<Supplier<Submitted>> results =
        session.receipts().prove(slots, confirmation, Deadlines.after(timeout)).iterator();
    for (Item item : items) {
      try {
        item.result().complete(results.next().get());
      } catch (MunimentException e) {
        window.fail(item, e);
      }
      attempts = null;
    }
    window.remove(items.size());
  }

  /** Handles the end of a call. Throws if the writer cannot continue. */
  private void recover(StatusRuntimeException e) {
    Connection connection = call.connection();
    long first = position;
    List<Item> sent = window.first(inFlight);
    disconnect();
    try {
      attempts.failed(connection, e);
      if (!attempts.wasSignatureRefused()) {
        sent.forEach(item -> item.submission().mayBeWritten = true);
      }
    } catch (RefusedException refusal) {
      if (refusal.reason().isAboutTime()) {
        // These records need new request ids. Later ones get theirs from the corrected clock.
        sent.forEach(item -> item.submission().mayBeWritten |= signed);
        window.after(0).forEach(this::commitAlone);
        return;
      }
      long refused = refusal.number("position").orElse(first) - first;
      if (refusal.reason().isAboutRecord() && refused >= 0 && refused < sent.size()) {
        // A signed message is refused as a whole, also the valid records before the invalid one.
        sent.subList(0, (int) refused).forEach(this::commitAlone);
        // Every earlier call stopped at this record too.
        window.after(0).forEach(item -> item.submission().mayBeWritten = false);
      } else if (refusal.reason().mayHaveWritten) {
        sent.forEach(item -> item.submission().mayBeWritten = true);
      }
      throw refusal;
    } catch (UnavailableException | ConfigurationException lost) {
      sent.forEach(item -> item.submission().mayBeWritten = true);
      throw lost;
    }
  }

  private void commitAlone(Item item) {
    writes.commit(item.submission(), Level.LEVEL_COMMITTED, Deadlines.after(timeout));
    if (item.slot().error instanceof RefusedException refusal) {
      throw refusal;
    }
    deliver(List.of(item));
  }

  /**
   * Fails every record that has no result, each with an error that says whether it may be written.
   */
  private void stop(MunimentException cause) {
    window.first(inFlight).forEach(item -> item.submission().mayBeWritten = true);
    List<Item> left =
        window.stop(cause).stream()
            .filter(item -> !item.result().isDone())
            .collect(toUnmodifiableList());
    MunimentException error = cause;
    boolean isUnknown = left.stream().anyMatch(item -> item.submission().mayBeWritten);
    if (isUnknown && !(cause instanceof VerificationException)) {
      error =
          new OutcomeUnknownException(
              left.stream().map(Item::submission).collect(toUnmodifiableList()),
              confirmation,
              cause);
    }
    WriterStoppedException stopped = new WriterStoppedException(cause);
    for (Item item : left) {
      window.fail(item, isUnknown || item == left.get(0) ? error : stopped);
    }
  }

  private void disconnect() {
    if (call != null) {
      call.cancel();
    }
    call = null;
    position = 0;
    inFlight = 0;
  }
}
