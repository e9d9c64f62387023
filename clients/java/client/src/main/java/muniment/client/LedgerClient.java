package muniment.client;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import muniment.client.records.LedgerRecord;
import muniment.verifier.Receipt;

/**
 * The calls with which a service records what it does. Depend on this interface, and pass a {@link
 * MunimentClient} in production and a {@link FakeClient} in unit tests. Lists, queries and watches
 * need a real ledger, so only {@link MunimentClient} has them.
 *
 * <p>Later releases may add methods.
 */
public interface LedgerClient extends AutoCloseable {
  /** Returns a view of this client with another deadline. Closing either closes both. */
  LedgerClient withDeadline(Duration deadline);

  /**
   * Records an access or a licence's use if the ledger allows it. Call it before you serve the data
   * or rely on the licence, and do neither if it throws. It needs rules version 6.
   *
   * <pre>{@code
   * Permit permit = client.permit(planned);
   * try {
   *   send(rows);
   * } catch (ConnectException e) {
   *   permit.notServed("the consumer was unreachable");
   * }
   * }</pre>
   *
   * <p>The client dates the record, and cites the grant of an access that cites none. The access's
   * rows count against the grant's quota at once, so concurrent callers cannot exceed it. "Permits"
   * in {@code docs/clients/README.md} has the steps, which share one deadline.
   *
   * <p>If the call fails or is interrupted when its record may be in the ledger, the client
   * corrects that as not served, in the background. {@link #close} waits for this as for any write.
   *
   * @throws DeniedException if the ledger does not allow it
   * @throws OutcomeUnknownException if the record may be written, but was not confirmed in time. It
   *     cannot be resumed: ask for a new permit, with a new exchange id
   * @throws IllegalArgumentException if the record is of another kind, has a time or a stream
   *     position, or is an access that did not succeed or is the consumer's side
   */
  default Permit permit(LedgerRecord planned) {
    return permit(planned, Confirmation.RECEIPT);
  }

  /**
   * Asks for a permit, and waits for the given confirmation. If another bureau's member takes the
   * record, the call always waits for a receipt.
   *
   * <p>A class that wraps a client must delegate this method and its asynchronous form. The default
   * throws {@link UnsupportedOperationException}.
   */
  default Permit permit(LedgerRecord planned, Confirmation confirmation) {
    throw PlannedAccess.notDelegated(this, "permit");
  }

  /**
   * The asynchronous form of {@link #permit(LedgerRecord)}. If you cancel this future or let it
   * time out, the record is corrected as not served.
   */
  default CompletableFuture<Permit> permitAsync(LedgerRecord planned) {
    return permitAsync(planned, Confirmation.RECEIPT);
  }

  /** The asynchronous form of {@link #permit(LedgerRecord, Confirmation)}. */
  default CompletableFuture<Permit> permitAsync(LedgerRecord planned, Confirmation confirmation) {
    throw PlannedAccess.notDelegated(this, "permitAsync");
  }

  /**
   * Appends a record, and returns it with its verified receipt. A flagged record is not an error.
   *
   * @throws RefusedException if the ledger refuses the record
   * @throws OutcomeUnknownException if the record may be written: see {@link #resume}
   * @throws ReceiptUnavailableException if the record is written, but was not cosigned in time
   */
  default Submitted submit(LedgerRecord record) {
    return submit(record, Confirmation.RECEIPT);
  }

  /** Appends a record, and waits for the given confirmation. */
  Submitted submit(LedgerRecord record, Confirmation confirmation);

  /** The asynchronous form of {@link #submit(LedgerRecord)}. Concurrent calls have no order. */
  default CompletableFuture<Submitted> submitAsync(LedgerRecord record) {
    return submitAsync(record, Confirmation.RECEIPT);
  }

  /** The asynchronous form of {@link #submit(LedgerRecord, Confirmation)}. */
  CompletableFuture<Submitted> submitAsync(LedgerRecord record, Confirmation confirmation);

  /**
   * Appends up to 2,048 records or 1 MiB together, and returns each with its verified receipt, in
   * order. One malformed record prevents the whole batch. The other errors are those of {@link
   * #submit(LedgerRecord)}.
   *
   * @throws PartialBatchException if single records of a batch of several fail
   */
  default List<Submitted> submitBatch(List<LedgerRecord> records) {
    return submitBatch(records, Confirmation.RECEIPT);
  }

  /** Appends a batch, and waits for the given confirmation. */
  List<Submitted> submitBatch(List<LedgerRecord> records, Confirmation confirmation);

  /** The asynchronous form of {@link #submitBatch(List)}. */
  default CompletableFuture<List<Submitted>> submitBatchAsync(List<LedgerRecord> records) {
    return submitBatchAsync(records, Confirmation.RECEIPT);
  }

  /** The asynchronous form of {@link #submitBatch(List, Confirmation)}. */
  CompletableFuture<List<Submitted>> submitBatchAsync(
      List<LedgerRecord> records, Confirmation confirmation);

  /**
   * Returns the number of leaves in the ledger, for {@link #submitIfUnchangedSince}. Call it before
   * the reads on which the decision rests. It is not proven.
   *
   * <p>A class that wraps a client must delegate this method. The default throws {@link
   * UnsupportedOperationException}.
   */
  default long treeSize() {
    throw PlannedAccess.notDelegated(this, "treeSize");
  }

  /**
   * As {@link #submit(LedgerRecord)}, for a decision that must not overwrite a change that its
   * author has not seen. It needs rules version 6. "Conditions" in {@code docs/reference/rules.md}
   * lists what counts as a change, and what is appended anyway.
   *
   * @throws RefusedException with {@link Reason#CONDITION_FAILED} if a record beyond this {@link
   *     #treeSize} has changed the decision's grant, entry, licence or case
   */
  default Submitted submitIfUnchangedSince(long treeSize, LedgerRecord record) {
    return submitBatchIfUnchangedSince(treeSize, List.of(record)).get(0);
  }

  /**
   * As {@link #submitBatch(List)}, with the condition of {@link #submitIfUnchangedSince} for each
   * record. They do not count as changes for each other.
   *
   * <p>A class that wraps a client must delegate this method. The default throws {@link
   * UnsupportedOperationException}.
   */
  default List<Submitted> submitBatchIfUnchangedSince(long treeSize, List<LedgerRecord> records) {
    throw PlannedAccess.notDelegated(this, "submitBatchIfUnchangedSince");
  }

  /**
   * Finishes a write whose outcome is unknown, without appending anything twice. Returns one result
   * for each of its records, in order. For a {@link RecordWriter}, these are the records whose
   * futures failed with this exception. They are resumed as a batch is: one that is refused does
   * not stop the others.
   */
  List<Submitted> resume(OutcomeUnknownException unknown);

  /** The asynchronous form of {@link #resume}. */
  CompletableFuture<List<Submitted>> resumeAsync(OutcomeUnknownException unknown);

  /** Opens a writer for any number of records in order, each with its verified receipt. */
  default RecordWriter writer() {
    return writer(Confirmation.RECEIPT);
  }

  /** Opens a writer whose records wait for the given confirmation. */
  RecordWriter writer(Confirmation confirmation);

  /**
   * Finds the newest grant that covers an access or a delivery, or else the one that comes closest.
   * It judges at the record's time, or now if there is none, and replaces any citation. Nothing is
   * written or proven.
   *
   * <p>It is no error if no grant covers the record: see {@link FoundAuthorisation#isCovered}.
   *
   * <p>A class that wraps a client must delegate this method and its asynchronous form. The default
   * throws {@link UnsupportedOperationException}.
   *
   * @throws IllegalArgumentException if the record is neither an access nor a delivery
   */
  default FoundAuthorisation findAuthorisation(LedgerRecord record) {
    throw PlannedAccess.notDelegated(this, "findAuthorisation");
  }

  /** The asynchronous form of {@link #findAuthorisation}. */
  default CompletableFuture<FoundAuthorisation> findAuthorisationAsync(LedgerRecord record) {
    throw PlannedAccess.notDelegated(this, "findAuthorisationAsync");
  }

  /**
   * Checks an access, a delivery or a licence use that is about to happen, and returns its record,
   * dated as it was judged. A revocation that the check did not see does not flag that record.
   * Nothing is written or proven.
   *
   * <p>An access without a purpose is checked with the purpose {@code muniment:unstated}. If that
   * gets A08, it is checked again as it is, with a new deadline.
   *
   * <p>The check gives L01 to an unknown licence too, whose record gets no flag. {@link
   * #checkLicence} tells why a licence is not valid.
   *
   * <p>A class that wraps a client must delegate this method and its asynchronous form. The default
   * throws {@link UnsupportedOperationException}: {@link #checkAccess} cannot date a record safely.
   *
   * @throws IllegalArgumentException if the record has a time already
   */
  default CheckedAccess checkAndDate(LedgerRecord record) {
    throw PlannedAccess.notDelegated(this, "checkAndDate");
  }

  /** The asynchronous form of {@link #checkAndDate}. */
  default CompletableFuture<CheckedAccess> checkAndDateAsync(LedgerRecord record) {
    throw PlannedAccess.notDelegated(this, "checkAndDateAsync");
  }

  /**
   * Asks whether a licence is valid. One that is not valid, or unknown, is no error: see {@link
   * LicenceCheck#isAllowed}. Nothing is written or proven.
   *
   * <p>The licence is checked at the record's time. Without one, it is checked now, and {@link
   * LicenceCheck#record} is what {@link #checkAndRecordLicence} would submit. The use's mode
   * defaults to {@code CHECKED}.
   *
   * <p>A class that wraps a client must delegate this method and its asynchronous form. The default
   * throws {@link UnsupportedOperationException}.
   *
   * @throws IllegalArgumentException if the record is not the use of a licence
   */
  default LicenceCheck checkLicence(LedgerRecord record) {
    throw PlannedAccess.notDelegated(this, "checkLicence");
  }

  /** The asynchronous form of {@link #checkLicence}. */
  default CompletableFuture<LicenceCheck> checkLicenceAsync(LedgerRecord record) {
    throw PlannedAccess.notDelegated(this, "checkLicenceAsync");
  }

  /**
   * Checks a licence now, and records the use, dated as by {@link #checkAndDate}. The result has
   * the verified receipt.
   *
   * <p>A use that is not allowed is recorded with the mode {@code CHECKED}, so an invalid licence
   * does not count against your bureau. If consent is missing, nothing is recorded, because that
   * would count in any mode.
   *
   * <p>The write has a new deadline, and the errors of {@link #submit(LedgerRecord)}. To have the
   * status even if it fails, call {@link #checkLicence} and submit its record yourself.
   *
   * @throws IllegalArgumentException if the record has a time, or is not the use of a licence
   */
  default LicenceCheck checkAndRecordLicence(LedgerRecord record) {
    PlannedAccess.requireUndated(record);

    LicenceCheck checked = checkLicence(record);
    if (checked.record().isEmpty()) {
      return checked;
    }
    return checked.withSubmitted(submit(checked.record().get()));
  }

  /** The asynchronous form of {@link #checkAndRecordLicence}. */
  default CompletableFuture<LicenceCheck> checkAndRecordLicenceAsync(LedgerRecord record) {
    PlannedAccess.requireUndated(record);

    return checkLicenceAsync(record)
        .thenCompose(
            checked -> {
              if (checked.record().isEmpty()) {
                return CompletableFuture.completedFuture(checked);
              }
              return submitAsync(checked.record().get()).thenApply(checked::withSubmitted);
            });
  }

  /**
   * Asks which flags an access, a delivery or a licence use would get. Nothing is written or
   * proven. For an access that you will record, use {@link #checkAndDate}. A licence that was never
   * issued gets no flags, so use {@link #checkLicence} for licences.
   */
  AccessCheck checkAccess(LedgerRecord record);

  /** The asynchronous form of {@link #checkAccess}. */
  CompletableFuture<AccessCheck> checkAccessAsync(LedgerRecord record);

  /**
   * Reads one leaf, and proves it if a checkpoint covers it.
   *
   * @throws RefusedException with {@link Reason#NOT_FOUND} if there is no such leaf
   */
  Entry get(long leaf);

  /** The asynchronous form of {@link #get}. */
  CompletableFuture<Entry> getAsync(long leaf);

  /** Returns a leaf's verified receipt, and waits until the leaf is cosigned. */
  Receipt receipt(long leaf);

  /** The asynchronous form of {@link #receipt}. */
  CompletableFuture<Receipt> receiptAsync(long leaf);

  /**
   * Refuses new calls with an {@link IllegalStateException}, and waits for the writes that were
   * accepted, including those of open writers. Writes that outlast {@link
   * ClientBuilder#closeTimeout} fail, each with an error that says whether it may be written. An
   * interrupt does not end the wait.
   */
  @Override
  void close();
}
