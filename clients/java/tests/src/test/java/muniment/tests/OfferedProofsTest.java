package muniment.tests;

import static muniment.tests.Support.access;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.ByteString;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import muniment.client.MunimentClient;
import muniment.client.RecordWriter;
import muniment.client.Submitted;
import muniment.v1.Proof.ConsistencyPath;
import org.junit.jupiter.api.Test;

/** The consistency proofs that come with receipts. {@link PinTest} has those of a fork. */
final class OfferedProofsTest extends OneLedger {
  private static final int WRITES = 2;

  @Test
  void successiveWritesAskForNoConsistencyProof() throws Exception {
    assertCallsPerWrite(0, "unchanged", proofs -> proofs);
  }

  @Test
  void aMissingProofIsReplacedByACall() throws Exception {
    assertCallsPerWrite(1, "missing", proofs -> List.of());
  }

  @Test
  void aMalformedOrWrongProofIsReplacedByACall() throws Exception {
    Map<String, UnaryOperator<ConsistencyPath>> changes =
        Map.of(
            "other sizes", proof -> proof.toBuilder().setToSize(proof.getToSize() + 100).build(),
            "no hashes", withHashes(hashes -> ByteString.EMPTY),
            "part of a hash", withHashes(hashes -> hashes.substring(1)),
            "too long", withHashes(hashes -> ByteString.copyFrom(Collections.nCopies(126, hashes))),
            "a wrong hash", withHashes(OfferedProofsTest::flipFirstBit));
    for (var change : changes.entrySet()) {
      assertCallsPerWrite(
          1, change.getKey(), proofs -> proofs.stream().map(change.getValue()).toList());
    }
  }

  /** Writes in each of the three ways, and counts the calls of GetConsistencyProof. */
  private void assertCallsPerWrite(
      int expected, String what, UnaryOperator<List<ConsistencyPath>> change) throws Exception {
    try (Proxy proxy = new Proxy(ledger);
        MunimentClient client = ledger.client("hefei").endpoints(proxy.endpoints()).build();
        RecordWriter writer = client.writer()) {
      // The first write also settles the pin that earlier clients left in the state directory.
      client.submit(access());
      long before = proxy.calls("GetConsistencyProof");
      proxy.editOfferedProofs(change);
      Set<Long> sizes = new HashSet<>();
      for (int i = 0; i < WRITES; i++) {
        for (Submitted written :
            List.of(
                client.submit(access()),
                client.submitBatch(List.of(access())).get(0),
                writer.submit(access()).join())) {
          sizes.add(written.receipt().orElseThrow().checkpoint().size());
        }
      }
      assertEquals(3 * WRITES, sizes.size(), what);
      assertEquals(expected * sizes.size(), proxy.calls("GetConsistencyProof") - before, what);
    }
  }

  private static UnaryOperator<ConsistencyPath> withHashes(UnaryOperator<ByteString> change) {
    return proof -> proof.toBuilder().setHashes(change.apply(proof.getHashes())).build();
  }

  private static ByteString flipFirstBit(ByteString hashes) {
    byte[] bytes = hashes.toByteArray();
    bytes[0] ^= 1;
    return ByteString.copyFrom(bytes);
  }
}
