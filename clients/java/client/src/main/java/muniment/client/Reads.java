package muniment.client;

import static java.util.stream.Collectors.toUnmodifiableList;

import com.google.protobuf.ByteString;
import io.grpc.Deadline;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Predicate;
import muniment.client.records.LedgerRecord;
import muniment.v1.Check;
import muniment.v1.Check.CheckAccessRequest;
import muniment.v1.Check.CheckAccessResponse;
import muniment.v1.LedgerServiceGrpc;
import muniment.v1.Parties.ListPartiesRequest;
import muniment.v1.Parties.ListPartiesResponse;
import muniment.v1.Proof.GetCheckpointRequest;
import muniment.v1.Proof.GetCheckpointResponse;
import muniment.v1.Proof.GetInclusionProofRequest;
import muniment.v1.Proof.GetInclusionProofResponse;
import muniment.v1.Proof.GetReceiptRequest;
import muniment.v1.Proof.GetReceiptResponse;
import muniment.v1.Proof.InclusionProof;
import muniment.v1.Proof.PageProof;
import muniment.v1.Read.GetRecordRequest;
import muniment.v1.Read.GetRecordResponse;
import muniment.v1.Read.StoredRecord;
import muniment.v1.RecordOuterClass.Record;
import muniment.v1.Sharing.FindAuthorisationRequest;
import muniment.v1.Sharing.FindAuthorisationResponse;
import muniment.v1.Submit.NewRecord;
import muniment.verifier.Checkpoint;
import muniment.verifier.InvalidEvidenceException;
import muniment.verifier.Leaf;
import muniment.verifier.Receipt;
import muniment.verifier.TrustFile;
import muniment.verifier.Verdict;

/** Reads records and receipts, and verifies them. Thread-safe. */
final class Reads {
  private final Cluster cluster;
  private final KnownEpochs epochs;
  private final Pin pin;
  private final long trustedEpoch;

  Reads(Cluster cluster, KnownEpochs epochs, Pin pin, long trustedEpoch) {
    this.cluster = cluster;
    this.epochs = epochs;
    this.pin = pin;
    this.trustedEpoch = trustedEpoch;
  }

  /**
   * Returns the epoch for each request for a receipt, which is 0 without short receipts. It never
   * follows the known epochs: the trust file must verify the receipts that the caller stores.
   */
  long trustedEpoch() {
    return trustedEpoch;
  }

  Entry get(long leaf, Deadline deadline) {
    Predicate<Leaf> isWanted = found -> found.index() == leaf;
    return get(GetRecordRequest.newBuilder().setLeafIndex(leaf), isWanted, deadline);
  }

  /** Returns the first leaf with this record digest, by a linearizable read. */
  Optional<Leaf> find(ByteString digest, Deadline deadline) {
    Predicate<Leaf> isWanted = found -> found.recordDigest().equals(digest);
    try {
      return Optional.of(
          get(GetRecordRequest.newBuilder().setRecordDigest(digest), isWanted, deadline).leaf());
    } catch (RefusedException e) {
      if (e.reason() == Reason.NOT_FOUND) {
        return Optional.empty();
      }
      throw e;
    }
  }

  private Entry get(GetRecordRequest.Builder request, Predicate<Leaf> isWanted, Deadline deadline) {
    var method = LedgerServiceGrpc.getGetRecordMethod();
    var response =
        cluster.read(
            method, request.setProve(true).build(), GetRecordResponse::getHeader, deadline);
    String endpoint = response.endpoint();
    Leaf leaf = leafOf(endpoint, response.message().getRecord());
    if (!isWanted.test(leaf)) {
      throw new VerificationException(
          endpoint, "leaf " + leaf.index() + " is not the requested record");
    }
    if (!response.message().hasProof()) {
      return proveUnderPin(endpoint, leaf, deadline);
    }
    InclusionProof proof = response.message().getProof();
    Checkpoint checkpoint =
        pin.newest(deadline)
            .filter(pinned -> pinned.size() > leaf.index())
            .orElseGet(() -> covering(leaf, deadline));
    return proof.getTreeSize() == checkpoint.size()
        ? included(endpoint, leaf, proof, checkpoint)
        : proveUnderPin(endpoint, leaf, deadline);
  }

  /** Returns a leaf's receipt, waiting until the leaf is cosigned. */
  Receipt receipt(long leaf, Deadline deadline) {
    var request = receiptRequest(leaf);
    var method = LedgerServiceGrpc.getGetReceiptMethod();
    var response = cluster.read(method, request, GetReceiptResponse::getHeader, deadline);
    pin.offer(response.message().getConsistencyList());
    Receipt receipt = verify(response.endpoint(), leaf, response.message().getReceipt(), deadline);
    pin.acceptVerified(Map.of(receipt.checkpoint(), response.endpoint()), deadline);
    return receipt;
  }

  GetReceiptRequest receiptRequest(long leaf) {
    return GetReceiptRequest.newBuilder()
        .setLeafIndex(leaf)
        .setPinnedSize(pin.size())
        .setTrustedEpoch(trustedEpoch)
        .build();
  }

  /** Verifies a receipt. The caller must still pass its checkpoint to the pin. */
  Receipt verify(String endpoint, long leaf, ByteString text, Deadline deadline) {
    try {
      TrustFile known = epochs.trust();
      Receipt receipt = epochs.receipts().verify(text.toByteArray());
      if (known.endsBefore(receipt.checkpoint())) {
        epochs.reach(receipt.checkpoint(), deadline);
        // The handovers may show that the receipt's epoch had ended before its checkpoint.
        receipt = epochs.receipts().verify(text.toByteArray());
      }
      if (receipt.leaf().index() != leaf) {
        throw new VerificationException(
            endpoint, "the receipt is of leaf " + receipt.leaf().index() + ", not " + leaf);
      }
      return receipt;
    } catch (InvalidEvidenceException e) {
      throw new VerificationException(endpoint, e);
    }
  }

  long treeSize(Deadline deadline) {
    var method = LedgerServiceGrpc.getListPartiesMethod();
    var request = ListPartiesRequest.getDefaultInstance();
    var response = cluster.read(method, request, ListPartiesResponse::getHeader, deadline);
    return response.message().getHeader().getTreeSize();
  }

  FoundAuthorisation findAuthorisation(LedgerRecord planned, Deadline deadline) {
    Record uncited = Lists.sorted(Citation.replace(planned, OptionalLong.empty()).toMessage());
    var request = FindAuthorisationRequest.newBuilder().setCheck(checkRequest(uncited)).build();

    var method = LedgerServiceGrpc.getFindAuthorisationMethod();
    var response = cluster.read(method, request, FindAuthorisationResponse::getHeader, deadline);
    FindAuthorisationResponse found = response.message();
    if (!found.hasVerdict()) {
      throw new VerificationException(response.endpoint(), "the verdict is missing");
    }

    OptionalLong closest =
        found.hasAuthorisation()
            ? OptionalLong.of(found.getAuthorisation().getIndex())
            : OptionalLong.empty();
    OptionalLong unconfirmed =
        found.hasUnconfirmed()
            ? OptionalLong.of(found.getUnconfirmed().getIndex())
            : OptionalLong.empty();

    LedgerRecord cited = Citation.replace(planned, closest);
    Verdict verdict = new Verdict(found.getVerdict().getBits());
    return new FoundAuthorisation(cited, closest, verdict, unconfirmed);
  }

  AccessCheck checkAccess(Record record, Deadline deadline) {
    return judge(checkRequest(record).build(), deadline).check();
  }

  PlannedAccess.Judged checkSettled(Record record, Deadline deadline) {
    return judge(checkRequest(record).setSettle(true).build(), deadline);
  }

  private static CheckAccessRequest.Builder checkRequest(Record record) {
    CheckAccessRequest.Builder request = CheckAccessRequest.newBuilder();
    switch (record.getBodyCase()) {
      case ACCESS_EXECUTED -> request.setAccessExecuted(record.getAccessExecuted());
      case DATA_DELIVERED -> request.setDataDelivered(record.getDataDelivered());
      case LICENCE_USED -> request.setLicenceUsed(record.getLicenceUsed());
      default ->
          throw new IllegalArgumentException(
              "only an access, a delivery or a licence use can be checked, not "
                  + record.getBodyCase());
    }
    if (record.hasOccurredAt()) {
      request.setOccurredAt(record.getOccurredAt());
    }
    if (record.hasActor()) {
      request.setActor(record.getActor());
    }
    if (record.hasStream()) {
      request.setStream(record.getStream());
    }
    request.setVisibilityValue(record.getVisibilityValue()).setSupervisor(record.getSupervisor());
    return request;
  }

  private PlannedAccess.Judged judge(CheckAccessRequest request, Deadline deadline) {
    var method = LedgerServiceGrpc.getCheckAccessMethod();
    var response = cluster.read(method, request, CheckAccessResponse::getHeader, deadline);
    CheckAccessResponse check = response.message();
    if (!check.hasVerdict()) {
      throw new VerificationException(response.endpoint(), "the verdict is missing");
    }
    if (request.getSettle()) {
      requireDetails(request, check, response.endpoint());
    }

    Verdict verdict = new Verdict(check.getVerdict().getBits());
    Instant judgedAt = Instant.ofEpochMilli(check.getJudgedAtMs());
    return new PlannedAccess.Judged(
        new AccessCheck(verdict, check.getRules(), judgedAt),
        LicenceStatus.from(check.getLicenceStatus()));
  }

  /**
   * Throws if the response to a request with {@code settle} is incomplete. A member need not settle
   * a check that is denied, or that is for a given time. This client makes no stale checks.
   */
  private static void requireDetails(
      CheckAccessRequest request, CheckAccessResponse check, String endpoint) {
    boolean mustSettle = !request.hasOccurredAt() && check.getVerdict().getBits() == 0;
    if (mustSettle && !check.getSettled()) {
      throw ConfigurationException.memberTooOld(
          "CheckAccess", endpoint, "the member did not settle the check");
    }

    boolean hasStatus = check.getLicenceStatus() != Check.LicenceStatus.LICENCE_STATUS_UNSPECIFIED;
    if (request.hasLicenceUsed() && !hasStatus) {
      throw ConfigurationException.memberTooOld(
          "CheckAccess", endpoint, "the member gave no status for the licence");
    }
  }

  /**
   * Verifies the records of a list page or watch message, which must continue at leaf {@code next}.
   */
  List<Entry> page(
      String endpoint,
      Query query,
      long next,
      List<StoredRecord> records,
      PageProof proof,
      Deadline deadline) {
    List<Leaf> leaves = new ArrayList<>();
    long expected = next;
    for (StoredRecord stored : records) {
      long index = stored.getLeafIndex();
      if (index < expected || index >= query.until || (index > expected && !query.isFiltered())) {
        throw new VerificationException(
            endpoint, "received leaf " + index + ", but expected leaf " + expected);
      }
      leaves.add(leafOf(endpoint, stored));
      expected = index + 1;
    }
    List<Entry> entries = new ArrayList<>();
    if (!proof.equals(PageProof.getDefaultInstance())) {
      Checkpoint checkpoint = pin.accept(endpoint, proof.getCheckpoint(), deadline);
      List<Leaf> covered =
          leaves.stream()
              .takeWhile(leaf -> leaf.index() < checkpoint.size())
              .collect(toUnmodifiableList());
      if (!checkpoint.includesAll(covered, proof.getHashesList())) {
        throw new VerificationException(
            endpoint, "the records are not in the tree of " + checkpoint);
      }
      covered.forEach(leaf -> entries.add(new Entry(leaf, true)));
    }
    leaves
        .subList(entries.size(), leaves.size())
        .forEach(leaf -> entries.add(proveUnderPin(endpoint, leaf, deadline)));
    return entries;
  }

  /**
   * Proves a leaf if the pin covers it: the member that sent it may not have known that checkpoint.
   * Another bureau may have invented the leaf, so the client then waits until it is cosigned.
   */
  private Entry proveUnderPin(String sender, Leaf leaf, Deadline deadline) {
    Optional<Checkpoint> known = pin.newest(deadline).filter(each -> each.size() > leaf.index());
    if (known.isEmpty() && cluster.trusted().has(sender)) {
      return new Entry(leaf, false);
    }

    Checkpoint pinned = known.orElseGet(() -> covering(leaf, deadline));
    var request =
        GetInclusionProofRequest.newBuilder()
            .setLeafIndex(leaf.index())
            .setTreeSize(pinned.size())
            .build();
    var method = LedgerServiceGrpc.getGetInclusionProofMethod();
    var response =
        pin.readCosigned(
            pinned,
            () -> cluster.read(method, request, GetInclusionProofResponse::getHeader, deadline));
    return included(response.endpoint(), leaf, response.message().getProof(), pinned);
  }

  private static Entry included(
      String endpoint, Leaf leaf, InclusionProof proof, Checkpoint checkpoint) {
    if (!checkpoint.includes(leaf, proof.getPathList())) {
      throw new VerificationException(
          endpoint, "leaf " + leaf.index() + " is not in the tree of " + checkpoint);
    }
    return new Entry(leaf, true);
  }

  /** Fetches and pins a checkpoint that covers the leaf. */
  private Checkpoint covering(Leaf leaf, Deadline deadline) {
    var request = GetCheckpointRequest.newBuilder().setMinSize(leaf.index() + 1).build();
    var method = LedgerServiceGrpc.getGetCheckpointMethod();
    var response = cluster.read(method, request, GetCheckpointResponse::getHeader, deadline);
    Checkpoint checkpoint =
        pin.accept(response.endpoint(), response.message().getCheckpoint(), deadline);
    if (checkpoint.size() <= leaf.index()) {
      throw new VerificationException(
          response.endpoint(), "the checkpoint does not cover leaf " + leaf.index());
    }
    return checkpoint;
  }

  private Leaf leafOf(String endpoint, StoredRecord stored) {
    long index = stored.getLeafIndex();
    TrustFile trust = epochs.trust();
    NewRecord content = stored.getContent();
    try {
      Leaf leaf =
          stored.getWithheld()
              ? Leaf.withheld(
                  trust, index, stored.getStub(), stored.getRecordDigest(), stored.getTermsDigest())
              : Leaf.open(trust, index, stored.getStub(), content.getBlind(), content.getRecord());
      if (index < 0
          || stored.getKind() != leaf.kind()
          || stored.getSubmitter() != leaf.submitter()
          || stored.getAcceptedAtMs() != leaf.acceptedAt().toEpochMilli()
          || stored.getOccurredAtMs() != leaf.occurredAt().toEpochMilli()
          || stored.getVerdict().getBits() != leaf.verdict().bits()
          || stored.getRules() != leaf.rulesVersion()) {
        throw new VerificationException(
            endpoint, "the fields of leaf " + index + " contradict its stub");
      }
      return leaf;
    } catch (InvalidEvidenceException | ArithmeticException e) {
      throw new VerificationException(endpoint + " for leaf " + index, e);
    }
  }
}
