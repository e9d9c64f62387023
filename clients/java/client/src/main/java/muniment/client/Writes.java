package muniment.client;

import static java.util.stream.Collectors.toUnmodifiableList;

import com.google.protobuf.ByteString;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import muniment.client.Submission.Slot;
import muniment.client.records.LedgerRecord;
import muniment.v1.LedgerServiceGrpc;
import muniment.v1.Submit.Level;
import muniment.v1.Submit.StreamItem;
import muniment.v1.Submit.SubmitBatchRequest;
import muniment.v1.Submit.SubmitBatchResponse;
import muniment.v1.Submit.SubmitEachRequest;
import muniment.v1.Submit.SubmitEachResponse;
import muniment.v1.Submit.SubmitResult;
import muniment.v1.Submit.SubmittedRecord;
import muniment.verifier.Admission;
import muniment.verifier.Leaf;
import muniment.verifier.TrustFile;
import muniment.verifier.Verdict;

/** Writes in two phases: commit the records, then fetch and verify their receipts. Thread-safe. */
final class Writes {
  private static final int BATCH_RECORDS_MAX = 2048;
  private static final int BATCH_BYTES_MAX = (1 << 20) - 512;
  private static final int BYTES_AROUND_RECORD = 20;

  private final Cluster cluster;
  private final TrustFile trust;
  private final Reads reads;
  private final Receipts receipts;
  private final Pin pin;
  private final Encoder encoder;

  /** Null if none is configured. */
  private final Reloading<AdmissionKey> key;

  Writes(
      Cluster cluster,
      TrustFile trust,
      Reads reads,
      Receipts receipts,
      Pin pin,
      Encoder encoder,
      Reloading<AdmissionKey> key) {
    this.cluster = cluster;
    this.trust = trust;
    this.reads = reads;
    this.receipts = receipts;
    this.pin = pin;
    this.encoder = encoder;
    this.key = key;
  }

  Submission prepare(List<LedgerRecord> records) {
    return prepare(records, null);
  }

  /** The condition is null if there is none. */
  Submission prepare(List<LedgerRecord> records, Condition condition) {
    if (records.size() > BATCH_RECORDS_MAX) {
      throw tooLarge(records.size() + " records");
    }
    List<Prepared> prepared = encoder.prepare(records);
    int bytes = prepared.stream().mapToInt(record -> record.size() + BYTES_AROUND_RECORD).sum();
    if (bytes > BATCH_BYTES_MAX) {
      throw tooLarge(bytes + " bytes");
    }
    return new Submission(encoder.requestId(), prepared, condition);
  }

  private static RefusedException tooLarge(String found) {
    return new RefusedException(
        Reason.RECORD_TOO_LARGE,
        "the batch has "
            + found
            + ", and the limit is 2,048 records or 1 MiB: split it, or use a RecordWriter");
  }

  /** Writes the submissions in order, and returns one result for each record. */
  List<Submitted> write(
      List<Submission> submissions, Confirmation confirmation, Deadline deadline) {
    List<Slot> slots =
        submissions.stream()
            .flatMap(submission -> submission.slots.stream())
            .collect(toUnmodifiableList());
    boolean wantsReceipt = confirmation == Confirmation.RECEIPT && slots.size() == 1;
    for (Submission submission : submissions) {
      try {
        commit(submission, wantsReceipt ? Level.LEVEL_COSIGNED : Level.LEVEL_COMMITTED, deadline);
      } catch (VerificationException e) {
        throw e;
      } catch (MunimentException e) {
        if (submissions.stream()
            .anyMatch(each -> each.mayBeWritten || each.slots.stream().anyMatch(Slot::isSettled))) {
          throw new OutcomeUnknownException(submissions, confirmation, e);
        }
        throw e;
      }
    }
    return receipts.results(slots, confirmation, deadline);
  }

  /**
   * Writes one record for a caller that will act on the result. Another bureau's member could
   * invent an acknowledgement, so that counts only with a receipt.
   */
  Submitted writeTrusted(Submission submission, Confirmation confirmation, Deadline deadline) {
    Submitted written = write(List.of(submission), confirmation, deadline).getFirst();

    String acknowledger = submission.slots.getFirst().endpoint;
    if (written.isProven() || cluster.trusted().has(acknowledger)) {
      return written;
    }
    return receipts.results(submission.slots, Confirmation.RECEIPT, deadline).getFirst();
  }

  /**
   * Settles every record of a submission. If its request id is too old, or this machine's clock is
   * wrong, the records are looked up, and those that are missing are sent under a new id.
   */
  void commit(Submission submission, Level level, Deadline deadline) {
    synchronized (submission) {
      RefusedException untimely =
          needsSending(submission) ? send(submission, level, deadline) : null;
      if (untimely != null) {
        untimely.number("ledger_time_ms").ifPresent(encoder::followClock);
        renew(submission, deadline);
        untimely = needsSending(submission) ? send(submission, level, deadline) : null;
      }
      if (untimely != null) {
        throw untimely;
      }
      lookUpDuplicates(submission, deadline);
    }
  }

  private static boolean needsSending(Submission submission) {
    return submission.slots.stream().anyMatch(slot -> !slot.isSettled() && !slot.needsLookUp);
  }

  private void renew(Submission submission, Deadline deadline) {
    if (submission.mayBeWritten) {
      submission.unsettled().forEach(slot -> lookUp(slot, deadline));
    }
    submission.sent = submission.unsettled();
    submission.setRequestId(encoder.requestId());
  }

  private void lookUpDuplicates(Submission submission, Deadline deadline) {
    for (Slot slot : submission.unsettled()) {
      if (!lookUp(slot, deadline)) {
        slot.error = new SequenceConflictException(slot.record.record().getStream());
      }
    }
  }

  private boolean lookUp(Slot slot, Deadline deadline) {
    Optional<Leaf> found = reads.find(slot.record.digest(), deadline);
    found.ifPresent(
        leaf ->
            slot.acknowledged =
                new Submitted(
                    leaf.index(), leaf.acceptedAt(), leaf.verdict(), true, Optional.empty()));
    return found.isPresent();
  }

  /** Sends a submission until it gets a response. Returns a refusal that is about time, or null. */
  private RefusedException send(Submission submission, Level level, Deadline deadline) {
    boolean single = submission.sent.size() == 1;
    // The method only names the call in errors, where a single write is a Submit.
    Attempts attempts =
        attempts(
            single ? LedgerServiceGrpc.getSubmitMethod() : LedgerServiceGrpc.getSubmitBatchMethod(),
            deadline);
    Function<Connection, List<SubmitResult>> attempt =
        single
            ? connection -> sendOne(submission, level, attempts, connection)
            : connection -> sendBatch(submission, attempts, connection);
    try {
      Cluster.Response<List<SubmitResult>> response = attempts.run(attempt);
      submission.mayBeWritten |= attempts.mayHaveWritten();
      return settleAll(submission, response);
    } catch (RefusedException e) {
      // A refusal of the records themselves applies to every earlier try too.
      submission.mayBeWritten =
          !e.reason().isAboutRecord() && (submission.mayBeWritten || attempts.mayHaveWritten());
      if (e.reason().isAboutTime()) {
        return e;
      }
      if (!single || !e.reason().isAboutRecord()) {
        throw e;
      }
      submission.sent.get(0).error = e;
      return null;
    } catch (MunimentException e) {
      submission.mayBeWritten |= attempts.mayHaveWritten();
      throw e;
    }
  }

  private RefusedException settleAll(
      Submission submission, Cluster.Response<List<SubmitResult>> response) {
    RefusedException untimely = null;
    for (int i = 0; i < submission.sent.size(); i++) {
      Slot slot = submission.sent.get(i);
      settle(slot, response.endpoint(), response.message().get(i));
      if (slot.error instanceof RefusedException refusal && refusal.reason().isAboutTime()) {
        slot.error = null;
        untimely = refusal;
      }
    }
    return untimely;
  }

  private List<SubmitResult> sendOne(
      Submission submission, Level level, Attempts attempts, Connection connection) {
    Combiner.Kind kind = new Combiner.Kind(level, attempts.signsFor(connection));
    Combiner combiner =
        connection.combiner(kind, () -> new Combiner(connection, group -> request(kind, group)));

    // The original may get a new request id while an abandoned try is still waiting to be sent.
    Submission copy =
        new Submission(submission.requestId, List.of(submission.sent.getFirst().record));
    SubmitEachResponse response = combiner.submit(copy, attempts.tryTimeout(connection.member()));
    cluster.checkHeader(connection.endpoint(), response.getHeader());
    pin.offer(response.getConsistencyList());

    SubmitResult result = response.getResults(0);
    if (result.hasError()) {
      throw asFailedCall(connection.endpoint(), result);
    }
    return List.of(result);
  }

  private SubmitEachRequest request(Combiner.Kind kind, List<Submission> group) {
    SubmitEachRequest.Builder request =
        SubmitEachRequest.newBuilder()
            .setWaitFor(kind.level())
            .setAdmission(admission(kind.isSigned(), group));
    if (kind.level() == Level.LEVEL_COSIGNED) {
      request.setPinnedSize(pin.size()).setTrustedEpoch(reads.trustedEpoch());
    }

    for (Submission submission : group) {
      request.addItems(
          StreamItem.newBuilder()
              .setRequestId(submission.requestId)
              .setRecord(submission.sent.getFirst().record.encoded()));
    }
    return request.build();
  }

  /** Returns a record's error in the form that {@link Attempts} retries. */
  private static StatusRuntimeException asFailedCall(String endpoint, SubmitResult result) {
    try {
      return StatusProto.toStatusRuntimeException(result.getError());
    } catch (IllegalArgumentException invalidCode) {
      throw new VerificationException(endpoint, invalidCode);
    }
  }

  private List<SubmitResult> sendBatch(
      Submission submission, Attempts attempts, Connection connection) {
    SubmitBatchRequest.Builder request =
        SubmitBatchRequest.newBuilder()
            .setRequestId(submission.requestId)
            .setAdmission(admission(attempts.signsFor(connection), List.of(submission)));
    submission.sent.forEach(slot -> request.addRecords(slot.record.encoded()));
    SubmitBatchResponse response =
        attempts.send(connection, LedgerServiceGrpc.getSubmitBatchMethod(), request.build());
    String endpoint = connection.endpoint();
    cluster.checkHeader(endpoint, response.getHeader());
    List<SubmitResult> results = response.getResultsList();
    if (results.size() != submission.sent.size()) {
      throw new VerificationException(
          endpoint, results.size() + " results for " + submission.sent.size() + " records");
    }
    // A refusal that is not about its record says nothing about an earlier try, and may not apply
    // elsewhere.
    if (submission.mayBeWritten
        || attempts.mayHaveWritten()
        || results.stream().allMatch(SubmitResult::hasError)) {
      for (SubmitResult result : results) {
        Reason reason = result.hasError() ? refusalOf(endpoint, result).reason() : null;
        if (reason != null && !reason.isAboutRecord() && !reason.isAboutTime()) {
          throw asFailedCall(endpoint, result);
        }
      }
    }
    return results;
  }

  /** Stores a member's result for one record. */
  void settle(Slot slot, String endpoint, SubmitResult result) {
    slot.endpoint = endpoint;
    if (result.hasError()) {
      slot.error = refusalOf(endpoint, result);
      return;
    }
    SubmittedRecord record = result.getSubmitted();
    slot.needsLookUp =
        !record.hasLeafIndex() && record.getDuplicate() && slot.record.record().hasStream();
    if (slot.needsLookUp) {
      return;
    }
    if (!record.hasLeafIndex() || record.getLeafIndex() < 0 || !record.hasVerdict()) {
      throw new VerificationException(endpoint, "a result has no leaf or no verdict");
    }
    if (!record.getDuplicate()) {
      encoder.followClock(record.getAcceptedAtMs());
    }
    Instant acceptedAt = Instant.ofEpochMilli(record.getAcceptedAtMs());
    Verdict verdict = new Verdict(record.getVerdict().getBits());
    slot.acknowledged =
        new Submitted(
            record.getLeafIndex(), acceptedAt, verdict, record.getDuplicate(), Optional.empty());
    slot.receipt = record.getReceipt();
  }

  private static RefusedException refusalOf(String endpoint, SubmitResult result) {
    return RefusedException.from(endpoint, result.getError())
        .orElseThrow(() -> new VerificationException(endpoint, "a record's error has no reason"));
  }

  Attempts attempts(MethodDescriptor<?, ?> method, Deadline deadline) {
    return Attempts.ofWrite(cluster, method, deadline, key != null);
  }

  /** Signs the submissions now, or returns nothing if the member signs. */
  ByteString admission(boolean signed, List<Submission> submissions) {
    if (!signed) {
      return ByteString.EMPTY;
    }
    Admission admission = new Admission(trust);
    for (Submission submission : submissions) {
      admission.add(
          submission.requestId,
          submission.sent.stream().map(slot -> slot.record.digest()).collect(toUnmodifiableList()));
    }
    return key.get().sign(admission, encoder.ledgerTime());
  }
}
