package muniment.client;

import io.grpc.Deadline;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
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
public final class MunimentClient implements LedgerClient {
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

  @Override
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

  @Override
  public Permit permit(LedgerRecord planned, Confirmation confirmation) {
    PlannedPermit permit = new PlannedPermit(planned, session.grants());
    return whilePending(deadline -> permit.obtain(new PermitCalls(this, confirmation, deadline)));
  }

  @Override
  public CompletableFuture<Permit> permitAsync(LedgerRecord planned, Confirmation confirmation) {
    PlannedPermit permit = new PlannedPermit(planned, session.grants());
    PermitCalls calls = new PermitCalls(this, confirmation, deadline());
    return new AsyncCall<>(session, () -> permit.obtain(calls), session.unserved()::correct)
        .startWrite();
  }

  @Override
  public Submitted submit(LedgerRecord record, Confirmation confirmation) {
    return submitBatch(List.of(record), confirmation).get(0);
  }

  @Override
  public CompletableFuture<Submitted> submitAsync(LedgerRecord record, Confirmation confirmation) {
    List<LedgerRecord> records = List.of(record);
    return async(deadline -> write(records, confirmation, deadline).get(0)).startWrite();
  }

  @Override
  public List<Submitted> submitBatch(List<LedgerRecord> records, Confirmation confirmation) {
    return whilePending(deadline -> write(records, confirmation, deadline));
  }

  @Override
  public CompletableFuture<List<Submitted>> submitBatchAsync(
      List<LedgerRecord> records, Confirmation confirmation) {
    List<LedgerRecord> copy = List.copyOf(records);
    return async(deadline -> write(copy, confirmation, deadline)).startWrite();
  }

  @Override
  public long treeSize() {
    return session.reads().treeSize(deadline());
  }

  @Override
  public List<Submitted> submitBatchIfUnchangedSince(long treeSize, List<LedgerRecord> records) {
    Condition condition = new Condition.UnchangedSince(treeSize);

    return whilePending(
        deadline -> {
          Submission submission = session.writes().prepare(records, condition);
          return session.writes().write(List.of(submission), Confirmation.RECEIPT, deadline);
        });
  }

  @Override
  public List<Submitted> resume(OutcomeUnknownException unknown) {
    return whilePending(deadline -> resume(unknown, deadline));
  }

  @Override
  public CompletableFuture<List<Submitted>> resumeAsync(OutcomeUnknownException unknown) {
    return async(deadline -> resume(unknown, deadline)).startWrite();
  }

  @Override
  public RecordWriter writer(Confirmation confirmation) {
    return RecordWriter.open(session, Objects.requireNonNull(confirmation), timeout);
  }

  @Override
  public FoundAuthorisation findAuthorisation(LedgerRecord record) {
    return session.reads().findAuthorisation(record, deadline());
  }

  @Override
  public CompletableFuture<FoundAuthorisation> findAuthorisationAsync(LedgerRecord record) {
    return async(deadline -> session.reads().findAuthorisation(record, deadline)).start();
  }

  @Override
  public CheckedAccess checkAndDate(LedgerRecord record) {
    return new PlannedAccess(record).check(planned -> checkSettled(planned, deadline()));
  }

  @Override
  public CompletableFuture<CheckedAccess> checkAndDateAsync(LedgerRecord record) {
    return new PlannedAccess(record)
        .checkAsync(planned -> async(deadline -> checkSettled(planned, deadline)).start());
  }

  @Override
  public LicenceCheck checkLicence(LedgerRecord record) {
    return new PlannedLicenceUse(record).check(planned -> checkSettled(planned, deadline()));
  }

  @Override
  public CompletableFuture<LicenceCheck> checkLicenceAsync(LedgerRecord record) {
    PlannedLicenceUse use = new PlannedLicenceUse(record);
    return async(deadline -> use.check(planned -> checkSettled(planned, deadline))).start();
  }

  PlannedAccess.Judged checkSettled(LedgerRecord record, Deadline deadline) {
    return session.reads().checkSettled(Lists.sorted(record.toMessage()), deadline);
  }

  @Override
  public AccessCheck checkAccess(LedgerRecord record) {
    return session.reads().checkAccess(Lists.sorted(record.toMessage()), deadline());
  }

  @Override
  public CompletableFuture<AccessCheck> checkAccessAsync(LedgerRecord record) {
    return async(
            deadline -> session.reads().checkAccess(Lists.sorted(record.toMessage()), deadline))
        .start();
  }

  @Override
  public Entry get(long leaf) {
    return session.reads().get(leaf, deadline());
  }

  @Override
  public CompletableFuture<Entry> getAsync(long leaf) {
    return async(deadline -> session.reads().get(leaf, deadline)).start();
  }

  @Override
  public Receipt receipt(long leaf) {
    return session.reads().receipt(leaf, deadline());
  }

  @Override
  public CompletableFuture<Receipt> receiptAsync(long leaf) {
    return async(deadline -> session.reads().receipt(leaf, deadline)).start();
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
   * @throws ConfigurationException if an unproven question names persons, and no endpoint is a node
   *     of this bureau
   */
  public Answer query(Question question) {
    return new Answer(session, question, timeout, deadline());
  }

  /** Watches cosigned records, both past and future. The watch connects when it is first read. */
  public Watch watch(Query query) {
    checkOpen();
    return new Watch(session, query, timeout);
  }

  @Override
  public void close() {
    session.pending().close();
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

  private List<Submitted> resume(OutcomeUnknownException unknown, Deadline deadline) {
    return session.writes().write(unknown.submissions(), unknown.confirmation(), deadline);
  }

  /** Runs a write on this thread. Closing the client waits for it. */
  private <T> T whilePending(Function<Deadline, T> call) {
    PendingWrites.Write write = new PendingWrites.Write();
    write.thread = Thread.currentThread();
    session.pending().add(write);
    try {
      return call.apply(Deadlines.after(timeout));
    } finally {
      session.pending().remove(write);
    }
  }

  /** Prepares a call for the executor. The time that it waits there counts towards its deadline. */
  private <T> AsyncCall<T> async(Function<Deadline, T> call) {
    Deadline deadline = deadline();
    return new AsyncCall<>(session, () -> call.apply(deadline));
  }

  Session session() {
    return session;
  }

  Deadline deadline() {
    checkOpen();
    return Deadlines.after(timeout);
  }

  private void checkOpen() {
    session.pending().checkOpen();
  }
}
