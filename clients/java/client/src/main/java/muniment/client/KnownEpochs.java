package muniment.client;

import io.grpc.Deadline;
import java.util.List;
import muniment.v1.Evidence.Handover;
import muniment.v1.LedgerServiceGrpc;
import muniment.v1.Members.GetMembersRequest;
import muniment.verifier.Checkpoint;
import muniment.verifier.InvalidEvidenceException;
import muniment.verifier.ReceiptVerifier;
import muniment.verifier.TrustFile;

/** The trust file's epochs, and the later ones that handovers have proven. Thread-safe. */
final class KnownEpochs {
  private final Cluster cluster;
  private volatile TrustFile trust;
  private volatile ReceiptVerifier receipts;

  KnownEpochs(Cluster cluster, TrustFile trust) {
    this.cluster = cluster;
    this.trust = trust;
    this.receipts = ReceiptVerifier.caching(trust);
  }

  TrustFile trust() {
    return trust;
  }

  /** Returns a verifier with at least the epochs that an earlier {@link #trust} had. */
  ReceiptVerifier receipts() {
    return receipts;
  }

  /**
   * Learns a checkpoint's epoch, if that is later than all known ones. A member's invalid proof is
   * reported only after the other members have been asked.
   */
  void reach(Checkpoint checkpoint, Deadline deadline) {
    if (!trust.endsBefore(checkpoint)) {
      return;
    }
    var request = GetMembersRequest.newBuilder().setMinEpoch(checkpoint.epoch()).build();
    var method = LedgerServiceGrpc.getGetMembersMethod();
    Attempts attempts = Attempts.ofRead(cluster, method, deadline);
    attempts.runUntilVerified(
        connection -> {
          var response = attempts.send(connection, method, request);
          cluster.checkHeader(connection.endpoint(), response.getHeader());
          learn(connection.endpoint(), response.getHandoversList(), checkpoint);
          return response;
        });
  }

  private synchronized void learn(String endpoint, List<Handover> handovers, Checkpoint wanted) {
    TrustFile later;
    try {
      later = trust.withHandovers(handovers);
    } catch (InvalidEvidenceException e) {
      throw new VerificationException(endpoint, e);
    }
    if (later.endsBefore(wanted)) {
      throw new VerificationException(
          endpoint, "the handovers end before epoch " + Long.toUnsignedString(wanted.epoch()));
    }
    receipts = ReceiptVerifier.caching(later);
    trust = later;
  }
}
