package muniment.client;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import muniment.client.Condition.UnchangedSince;
import muniment.client.records.LedgerRecord;
import muniment.client.records.LicenceUsed;
import muniment.v1.RecordOuterClass.Record;
import muniment.verifier.FakeReceipt;
import muniment.verifier.Receipt;
import muniment.verifier.Verdict;

/**
 * A client for unit tests, which keeps records in memory and can be told to fail. Thread-safe.
 *
 * <pre>{@code
 * FakeClient ledger = new FakeClient();
 * ledger.loseNextResponse();
 * new Catalogue(ledger).publish("dataset:lawyers");
 * assertEquals(1, ledger.records().size());
 * }</pre>
 *
 * <p>It refuses what {@link LedgerRecord#validate} refuses. It has none of the ledger's rules, and
 * does not recognise a repeated stream position. Leaves count from 0. Futures are complete when
 * they are returned. No verifier accepts its receipts.
 *
 * <p>It gives a {@link #permit} unless {@link #judgeWith} flags the record, or {@link
 * #licenceStatusWith} does not call its licence valid. If a permit fails after its record was
 * appended, the correction is appended before the call returns.
 *
 * <p>It is stricter than a ledger about {@link #submitIfUnchangedSince}: any later leaf fails the
 * condition, for any record.
 */
public final class FakeClient implements LedgerClient {
  private final List<LedgerRecord> records = new ArrayList<>();
  private final List<Receipt> receipts = new ArrayList<>();
  private final Queue<Consumer<Write>> faults = new ArrayDeque<>();
  private final Map<MunimentException, Write> resumable = new IdentityHashMap<>();
  private Function<LedgerRecord, Verdict> judge = record -> new Verdict(0);
  private Function<LicenceUsed, LicenceStatus> licenceStatus = use -> LicenceStatus.UNKNOWN;
  private Function<LedgerRecord, OptionalLong> authorisation = record -> OptionalLong.empty();
  private boolean closed;

  /** Creates a client with an empty ledger. */
  public FakeClient() {}

  /** Returns the records that were appended, in the order of their leaves. */
  public synchronized List<LedgerRecord> records() {
    return List.copyOf(records);
  }

  /**
   * Makes the next write throw this error and append nothing. Each call adds one failure. After an
   * {@link OutcomeUnknownException}, {@link #resume} appends the records.
   */
  public synchronized void failNext(MunimentException error) {
    Objects.requireNonNull(error);
    faults.add(
        write -> {
          resumable.put(error, write);
          throw error;
        });
  }

  /**
   * Makes the next write append its records and throw an {@link OutcomeUnknownException}. Code that
   * submits them again, instead of calling {@link #resume}, appends them twice.
   */
  public synchronized void loseNextResponse() {
    faults.add(
        write -> {
          write.append();
          var error = new OutcomeUnknownException(new UnavailableException("no response", null));
          resumable.put(error, write);
          throw error;
        });
  }

  /**
   * Makes the next write append its records, each with a {@link ReceiptUnavailableException},
   * unless it waits only for {@link Confirmation#COMMIT}.
   */
  public synchronized void withholdNextReceipt() {
    faults.add(Write::withholdReceipts);
  }

  /**
   * Sets the verdict of each later record and access check. The default has no flags. If the
   * function throws a {@link MunimentException}, that record alone fails.
   */
  public synchronized void judgeWith(Function<LedgerRecord, Verdict> judge) {
    this.judge = Objects.requireNonNull(judge);
  }

  /** Sets the status of each later licence check. By default, every licence is unknown. */
  public synchronized void licenceStatusWith(Function<LicenceUsed, LicenceStatus> licenceStatus) {
    this.licenceStatus = Objects.requireNonNull(licenceStatus);
  }

  /** Sets the grant's leaf for each later search and permit. By default, none is found. */
  public synchronized void authorisationWith(Function<LedgerRecord, OptionalLong> authorisation) {
    this.authorisation = Objects.requireNonNull(authorisation);
  }

  @Override
  public FakeClient withDeadline(Duration deadline) {
    MunimentClient.checkDeadline(deadline);
    return this;
  }

  @Override
  public synchronized Permit permit(LedgerRecord planned, Confirmation confirmation) {
    // No grant is remembered, so that authorisationWith takes effect at once.
    PlannedPermit permit = new PlannedPermit(planned, new RememberedGrants());
    return permit.obtain(new PermitLedger(Objects.requireNonNull(confirmation)));
  }

  @Override
  public CompletableFuture<Permit> permitAsync(LedgerRecord planned, Confirmation confirmation) {
    return completed(() -> permit(planned, confirmation));
  }

  @Override
  public Submitted submit(LedgerRecord record, Confirmation confirmation) {
    return submitBatch(List.of(record), confirmation).get(0);
  }

  @Override
  public CompletableFuture<Submitted> submitAsync(LedgerRecord record, Confirmation confirmation) {
    return completed(() -> submit(record, confirmation));
  }

  @Override
  public List<Submitted> submitBatch(List<LedgerRecord> batch, Confirmation confirmation) {
    return write(batch, confirmation, null);
  }

  @Override
  public synchronized long treeSize() {
    checkOpen();
    return records.size();
  }

  @Override
  public List<Submitted> submitBatchIfUnchangedSince(long treeSize, List<LedgerRecord> batch) {
    return write(batch, Confirmation.RECEIPT, new UnchangedSince(treeSize));
  }

  private synchronized List<Submitted> write(
      List<LedgerRecord> batch, Confirmation confirmation, UnchangedSince condition) {
    checkOpen();
    batch.forEach(LedgerRecord::validate);
    Write write = new Write(List.copyOf(batch), Objects.requireNonNull(confirmation), condition);
    if (!faults.isEmpty()) {
      faults.remove().accept(write);
    }
    return write.results();
  }

  @Override
  public CompletableFuture<List<Submitted>> submitBatchAsync(
      List<LedgerRecord> batch, Confirmation confirmation) {
    return completed(() -> submitBatch(batch, confirmation));
  }

  @Override
  public synchronized List<Submitted> resume(OutcomeUnknownException unknown) {
    checkOpen();
    if (!resumable.containsKey(unknown)) {
      throw new IllegalArgumentException("only an exception that this client threw can be resumed");
    }
    return resumable.get(unknown).results();
  }

  @Override
  public CompletableFuture<List<Submitted>> resumeAsync(OutcomeUnknownException unknown) {
    return completed(() -> resume(unknown));
  }

  @Override
  public synchronized RecordWriter writer(Confirmation confirmation) {
    checkOpen();
    Writer writer = new Writer(Objects.requireNonNull(confirmation));
    return new RecordWriter(writer::submit, writer::close);
  }

  @Override
  public synchronized FoundAuthorisation findAuthorisation(LedgerRecord record) {
    OptionalLong grant = authorisation.apply(record);
    LedgerRecord cited = Citation.replace(record, grant);
    return new FoundAuthorisation(cited, grant, checkAccess(cited).verdict(), OptionalLong.empty());
  }

  @Override
  public CompletableFuture<FoundAuthorisation> findAuthorisationAsync(LedgerRecord record) {
    return completed(() -> findAuthorisation(record));
  }

  @Override
  public CheckedAccess checkAndDate(LedgerRecord record) {
    return new PlannedAccess(record).check(planned -> judged(planned, checkAccess(planned)));
  }

  @Override
  public CompletableFuture<CheckedAccess> checkAndDateAsync(LedgerRecord record) {
    return new PlannedAccess(record)
        .checkAsync(
            planned -> checkAccessAsync(planned).thenApply(check -> judged(planned, check)));
  }

  @Override
  public LicenceCheck checkLicence(LedgerRecord record) {
    return new PlannedLicenceUse(record).check(this::judgeLicence);
  }

  @Override
  public CompletableFuture<LicenceCheck> checkLicenceAsync(LedgerRecord record) {
    return completed(() -> checkLicence(record));
  }

  private PlannedAccess.Judged judgeLicence(LedgerRecord record) {
    return judged(record, checkAccess(record));
  }

  private synchronized PlannedAccess.Judged judged(LedgerRecord record, AccessCheck check) {
    if (record.body() instanceof LicenceUsed use) {
      return new PlannedAccess.Judged(check, licenceStatus.apply(use));
    }
    return new PlannedAccess.Judged(check, LicenceStatus.CANNOT_TELL);
  }

  @Override
  public synchronized AccessCheck checkAccess(LedgerRecord record) {
    checkOpen();
    return new AccessCheck(judge.apply(record), 0, Instant.now());
  }

  @Override
  public CompletableFuture<AccessCheck> checkAccessAsync(LedgerRecord record) {
    return completed(() -> checkAccess(record));
  }

  @Override
  public Entry get(long leaf) {
    return new Entry(receipt(leaf).leaf(), true);
  }

  @Override
  public CompletableFuture<Entry> getAsync(long leaf) {
    return completed(() -> get(leaf));
  }

  @Override
  public synchronized Receipt receipt(long leaf) {
    checkOpen();
    if (leaf < 0 || leaf >= receipts.size()) {
      throw new RefusedException(Reason.NOT_FOUND, "there is no leaf " + leaf);
    }
    return receipts.get((int) leaf);
  }

  @Override
  public CompletableFuture<Receipt> receiptAsync(long leaf) {
    return completed(() -> receipt(leaf));
  }

  @Override
  public synchronized void close() {
    closed = true;
  }

  private void checkOpen() {
    if (closed) {
      throw new IllegalStateException("the client is closed");
    }
  }

  private static <T> CompletableFuture<T> completed(Supplier<T> call) {
    try {
      return CompletableFuture.completedFuture(call.get());
    } catch (MunimentException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /** The steps of a permit, on this fake. */
  private final class PermitLedger implements PlannedPermit.Ledger {
    private final Confirmation confirmation;

    PermitLedger(Confirmation confirmation) {
      this.confirmation = confirmation;
    }

    @Override
    public FoundAuthorisation find(LedgerRecord access) {
      return findAuthorisation(access);
    }

    @Override
    public PlannedAccess.Judged judge(LedgerRecord undated) {
      return judged(undated, checkAccess(undated));
    }

    @Override
    public Submitted submitIfAllowed(LedgerRecord dated) {
      dated.validate();
      if (!isAllowed(dated)) {
        throw new RefusedException(Reason.CONDITION_FAILED, "the record is not allowed");
      }

      int leaf = records.size();
      try {
        return submit(dated, confirmation);
      } catch (MunimentException e) {
        if (records.size() > leaf) {
          LedgerRecord correction = Permit.correction(dated, leaf, UnservedRecords.REASON);
          new Write(List.of(correction), Confirmation.COMMIT, null).append();
        }
        throw e;
      }
    }

    private boolean isAllowed(LedgerRecord dated) {
      if (dated.body() instanceof LicenceUsed) {
        return checkLicence(dated).isAllowed();
      }

      Record undated = dated.toMessage().toBuilder().clearOccurredAt().build();
      CheckedAccess checked = checkAndDate(LedgerRecord.fromMessage(undated));
      return checked.isAllowed() && !checked.isPurposeMissing();
    }

    @Override
    public Submitted submitAttempt(LedgerRecord attempt) {
      return submit(attempt, Confirmation.COMMIT);
    }

    @Override
    public Submitted submitCorrection(LedgerRecord correction) {
      return submit(correction, confirmation);
    }
  }

  /** A write whose records are appended once, however often its results are asked for. */
  private final class Write {
    private final List<LedgerRecord> batch;
    private final Confirmation confirmation;
    private final SortedMap<Integer, Submitted> written = new TreeMap<>();
    private final SortedMap<Integer, MunimentException> failed = new TreeMap<>();

    /** Null if there is none. */
    private final UnchangedSince condition;

    Write(List<LedgerRecord> batch, Confirmation confirmation, UnchangedSince condition) {
      this.batch = batch;
      this.confirmation = confirmation;
      this.condition = condition;
    }

    void append() {
      int sizeBefore = records.size();

      for (int i = written.size() + failed.size(); i < batch.size(); i++) {
        try {
          checkCondition(sizeBefore);
          written.put(i, append(batch.get(i)));
        } catch (MunimentException e) {
          failed.put(i, e);
        }
      }
    }

    private void checkCondition(int size) {
      if (condition != null && condition.treeSize() != size) {
        throw new RefusedException(
            Reason.CONDITION_FAILED,
            "the record was decided at tree size " + condition.treeSize() + ", not " + size);
      }
    }

    void withholdReceipts() {
      if (confirmation == Confirmation.RECEIPT) {
        append();
        var cause = new UnavailableException("no receipt", null);
        written.forEach(
            (i, result) -> failed.put(i, new ReceiptUnavailableException(result.leaf(), cause)));
        written.clear();
      }
    }

    private Submitted append(LedgerRecord record) {
      Verdict verdict = judge.apply(record);
      Receipt receipt = FakeReceipt.of(records.size(), Lists.sorted(record.toMessage()), verdict);
      records.add(record);
      receipts.add(receipt);
      return new Submitted(
          receipt.leaf().index(),
          receipt.leaf().acceptedAt(),
          verdict,
          false,
          Optional.of(receipt).filter(any -> confirmation == Confirmation.RECEIPT));
    }

    List<Submitted> results() {
      written.replaceAll(
          (i, first) ->
              new Submitted(
                  first.leaf(), first.acceptedAt(), first.verdict(), true, first.receipt()));
      append();
      if (failed.isEmpty()) {
        return List.copyOf(written.values());
      }
      throw batch.size() == 1 ? failed.get(0) : new PartialBatchException(written, failed);
    }
  }

  /** Stops at the first record that is not appended, as a real writer does. */
  private final class Writer {
    private final Confirmation confirmation;
    private MunimentException firstError;
    private MunimentException stoppedBy;
    private boolean isClosed;

    Writer(Confirmation confirmation) {
      this.confirmation = confirmation;
    }

    synchronized CompletableFuture<Submitted> submit(LedgerRecord record) {
      if (isClosed) {
        throw new IllegalStateException("the writer is closed");
      }
      if (stoppedBy != null) {
        throw new WriterStoppedException(stoppedBy);
      }
      try {
        return CompletableFuture.completedFuture(FakeClient.this.submit(record, confirmation));
      } catch (MunimentException e) {
        firstError = Objects.requireNonNullElse(firstError, e);
        stoppedBy = e instanceof ReceiptUnavailableException ? null : e;
        return CompletableFuture.failedFuture(e);
      }
    }

    synchronized void close() {
      boolean wasClosed = isClosed;
      isClosed = true;
      if (firstError != null && !wasClosed) {
        throw firstError;
      }
    }
  }
}
