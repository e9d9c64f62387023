package muniment.client;

import io.grpc.Deadline;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.function.Function;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import muniment.client.records.LedgerRecord;
import muniment.verifier.Receipt;
import muniment.verifier.TrustFile;

/**
 * A client of one ledger. It is thread-safe: create one for the application, and close it at the
 * end.
 *
 * <pre>{@code
 * try (MunimentClient client = MunimentClient.builder().context("hefei").build()) {
 *   Submitted written = client.submit(record);
 *   Files.write(file, written.receipt().orElseThrow().toByteArray());
 * }
 * }</pre>
 *
 * <p>Calls retry until their deadline, and fail with a {@link MunimentException}. Every proof is
 * verified against the trust file and the last verified checkpoint. The methods that end in {@code
 * Async} report the same errors through their future. Cancelling a future interrupts its call; a
 * write may be appended all the same.
 */
public final class MunimentClient implements AutoCloseable {
  private final Session session;
  private final Duration timeout;

  MunimentClient(Session session, Duration timeout) {
    this.session = session;
    this.timeout = timeout;
  }

  /** Returns a new builder. */
  public static ClientBuilder builder() {
    return new ClientBuilder();
  }

  /** Returns a view of this client with another deadline. Closing either closes both. */
  public MunimentClient withDeadline(Duration deadline) {
    return new MunimentClient(session, checkDeadline(deadline));
  }

  /** Returns the trust file in use, with the later epochs that were verified so far. */
  public TrustFile trustFile() {
    return session.epochs().trust();
  }

  /**
   * Loads a directory of tag keys, and checks that they are those of this bureau and ledger.
   *
   * @throws ConfigurationException if the keys are damaged, or of another bureau or ledger
   */
  public TagKeys tagKeys(Path directory) {
    return TagKeys.load(directory, trustFile(), session.bureau());
  }

  /**
   * Appends a record, and returns it with its verified receipt. A flagged record is not an error.
   *
   * @throws RefusedException if the ledger refuses the record
   * @throws OutcomeUnknownException if the record may be written: see {@link #resume}
   * @throws ReceiptUnavailableException if the record is written, but was not cosigned in time
   */
  public Submitted submit(LedgerRecord record) {
    return submit(record, Confirmation.RECEIPT);
  }

  /** Appends a record, and waits for the given confirmation. */
  public Submitted submit(LedgerRecord record, Confirmation confirmation) {
    return write(List.of(record), confirmation, deadline()).get(0);
  }

  /** The asynchronous form of {@link #submit(LedgerRecord)}. Concurrent calls have no order. */
  public CompletableFuture<Submitted> submitAsync(LedgerRecord record) {
    return submitAsync(record, Confirmation.RECEIPT);
  }

  /** The asynchronous form of {@link #submit(LedgerRecord, Confirmation)}. */
  public CompletableFuture<Submitted> submitAsync(LedgerRecord record, Confirmation confirmation) {
    List<LedgerRecord> records = List.of(record);
    return async(deadline -> write(records, confirmation, deadline).get(0));
  }

  /**
   * Appends up to 2,048 records or 1 MiB together, and returns each with its verified receipt, in
   * order. One malformed record prevents the whole batch. The other errors are those of {@link
   * #submit(LedgerRecord)}.
   *
   * @throws PartialBatchException if single records of a batch of several fail
   */
  public List<Submitted> submitBatch(List<LedgerRecord> records) {
    return submitBatch(records, Confirmation.RECEIPT);
  }

  /** Appends a batch, and waits for the given confirmation. */
  public List<Submitted> submitBatch(List<LedgerRecord> records, Confirmation confirmation) {
    return write(records, confirmation, deadline());
  }

  /** The asynchronous form of {@link #submitBatch(List)}. */
  public CompletableFuture<List<Submitted>> submitBatchAsync(List<LedgerRecord> records) {
    return submitBatchAsync(records, Confirmation.RECEIPT);
  }

  /** The asynchronous form of {@link #submitBatch(List, Confirmation)}. */
  public CompletableFuture<List<Submitted>> submitBatchAsync(
      List<LedgerRecord> records, Confirmation confirmation) {
    List<LedgerRecord> copy = List.copyOf(records);
    return async(deadline -> write(copy, confirmation, deadline));
  }

  /**
   * Finishes a write whose outcome is unknown, without appending anything twice. Returns one result
   * for each of its records, in order. For a {@link RecordWriter}, these are the records whose
   * futures failed with this exception. They are resumed as a batch is: one that is refused does
   * not stop the others.
   */
  public List<Submitted> resume(OutcomeUnknownException unknown) {
    return session.writes().write(unknown.submissions(), unknown.confirmation(), deadline());
  }

  /** The asynchronous form of {@link #resume}. */
  public CompletableFuture<List<Submitted>> resumeAsync(OutcomeUnknownException unknown) {
    return async(
        deadline ->
            session.writes().write(unknown.submissions(), unknown.confirmation(), deadline));
  }

  /** Opens a writer for any number of records in order, each with its verified receipt. */
  public RecordWriter writer() {
    return writer(Confirmation.RECEIPT);
  }

  /** Opens a writer whose records wait for the given confirmation. */
  public RecordWriter writer(Confirmation confirmation) {
    checkOpen();
    return new RecordWriter(session, Objects.requireNonNull(confirmation), timeout);
  }

  /**
   * Asks which flags an access, a delivery or a licence use would get. Nothing is written or
   * proven.
   */
  public AccessCheck checkAccess(LedgerRecord record) {
    return session.reads().checkAccess(Lists.sorted(record.toMessage()), deadline());
  }

  /** The asynchronous form of {@link #checkAccess}. */
  public CompletableFuture<AccessCheck> checkAccessAsync(LedgerRecord record) {
    return async(
        deadline -> session.reads().checkAccess(Lists.sorted(record.toMessage()), deadline));
  }

  /**
   * Reads one leaf, and proves it if a checkpoint covers it.
   *
   * @throws RefusedException with {@link Reason#NOT_FOUND} if there is no such leaf
   */
  public Entry get(long leaf) {
    return session.reads().get(leaf, deadline());
  }

  /** The asynchronous form of {@link #get}. */
  public CompletableFuture<Entry> getAsync(long leaf) {
    return async(deadline -> session.reads().get(leaf, deadline));
  }

  /** Returns a leaf's verified receipt, and waits until the leaf is cosigned. */
  public Receipt receipt(long leaf) {
    return session.reads().receipt(leaf, deadline());
  }

  /** The asynchronous form of {@link #receipt}. */
  public CompletableFuture<Receipt> receiptAsync(long leaf) {
    return async(deadline -> session.reads().receipt(leaf, deadline));
  }

  /**
   * Lists leaves in order, up to the tree's size at the first page. The stream fetches pages as it
   * is consumed.
   */
  public Stream<Entry> list(Query query) {
    checkOpen();
    return StreamSupport.stream(new Pages(session, query, timeout), false);
  }

  /**
   * Searches the ledger. A quorum of bureaus signs that the answer is complete, so their members
   * see the question. The answer covers every record that was acknowledged before the call. This
   * call fetches its first page, and the others are fetched as it is read.
   *
   * @throws RefusedException with {@link Reason#NOT_PERMITTED} if this bureau may not ask the
   *     question, or with {@link Reason#NOT_FOUND} if the ledger is empty
   */
  public Answer query(Question question) {
    return new Answer(session, question, timeout, deadline());
  }

  /** Watches cosigned records, both past and future. The watch connects when it is first read. */
  public Watch watch(Query query) {
    checkOpen();
    return new Watch(session, query, timeout);
  }

  /** Closes the connections. Calls in progress fail, so close writers first. */
  @Override
  public void close() {
    session.cluster().close();
  }

  static Duration checkDeadline(Duration deadline) {
    if (deadline.isNegative() || deadline.isZero()) {
      throw new IllegalArgumentException("the deadline must be positive, not " + deadline);
    }
    return deadline;
  }

  private List<Submitted> write(
      List<LedgerRecord> records, Confirmation confirmation, Deadline deadline) {
    Objects.requireNonNull(confirmation);
    return session
        .writes()
        .write(List.of(session.writes().prepare(records)), confirmation, deadline);
  }

  /** Runs a call on the executor. The time that it waits there counts towards its deadline. */
  private <T> CompletableFuture<T> async(Function<Deadline, T> call) {
    Deadline deadline = deadline();
    CompletableFuture<T> result = new CompletableFuture<>();
    FutureTask<T> task =
        new FutureTask<>(() -> call.apply(deadline)) {
          @Override
          protected void set(T value) {
            super.set(value);
            result.complete(value);
          }

          @Override
          protected void setException(Throwable error) {
            super.setException(error);
            result.completeExceptionally(error);
          }
        };
    result.whenComplete((value, error) -> task.cancel(true));
    session.executor().execute(task);
    return result;
  }

  private Deadline deadline() {
    checkOpen();
    return Deadlines.after(timeout);
  }

  private void checkOpen() {
    if (session.cluster().isClosed()) {
      throw new IllegalStateException("the client is closed");
    }
  }
}
