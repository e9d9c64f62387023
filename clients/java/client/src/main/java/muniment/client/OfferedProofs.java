package muniment.client;

import com.google.protobuf.ByteString;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import muniment.v1.Proof.ConsistencyPath;
import muniment.verifier.Checkpoint;

/**
 * The newest consistency proofs that came with receipts. All calls share them, since any call may
 * be the one to advance the pin. None is trusted: each is verified when it is used. Thread-safe.
 */
final class OfferedProofs {
  private static final int PER_RECEIPT_MAX = 4;
  private static final int KEPT_MAX = 128;
  private static final int HASH_BYTES = 32;
  private static final int PROOF_BYTES_MAX = 125 * HASH_BYTES;

  /** The newest comes first. */
  private final Deque<ConsistencyPath> kept = new ArrayDeque<>();

  /** Skips a malformed proof, as if the member had not sent it. */
  synchronized void keep(List<ConsistencyPath> proofs) {
    for (ConsistencyPath proof : proofs.subList(0, Math.min(proofs.size(), PER_RECEIPT_MAX))) {
      int bytes = proof.getHashes().size();
      boolean isWhole = bytes % HASH_BYTES == 0 && bytes <= PROOF_BYTES_MAX;
      if (isWhole && find(proof.getFromSize(), proof.getToSize()) == null) {
        kept.addFirst(proof);
      }
      if (kept.size() > KEPT_MAX) {
        kept.removeLast();
      }
    }
  }

  /** Returns whether a kept proof shows that one tree is a prefix of the other. */
  boolean prove(Checkpoint older, Checkpoint newer) {
    ConsistencyPath proof = find(older.size(), newer.size());
    if (proof == null) {
      return false;
    }
    List<ByteString> path = new ArrayList<>();
    for (int at = 0; at < proof.getHashes().size(); at += HASH_BYTES) {
      path.add(proof.getHashes().substring(at, at + HASH_BYTES));
    }
    return older.isPrefixOf(newer, path);
  }

  private synchronized ConsistencyPath find(long from, long to) {
    for (ConsistencyPath proof : kept) {
      if (proof.getFromSize() == from && proof.getToSize() == to) {
        return proof;
      }
    }
    return null;
  }
}
