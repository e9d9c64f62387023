package muniment.verifier;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Remembers signatures: the receipts of one batch share their admission and checkpoint. */
final class SignatureCache {
  static final SignatureCache NONE = new SignatureCache(0);

  private final int capacity;
  private final Map<List<ByteString>, Boolean> results = new ConcurrentHashMap<>();

  SignatureCache(int capacity) {
    this.capacity = capacity;
  }

  /** Threads that ask for the same signature wait for one verification. */
  boolean verifies(Ed25519Key key, ByteString message, ByteString signature) {
    if (capacity == 0 || signature.size() != Ed25519Key.SIGNATURE_BYTES) {
      return key.verifies(message, signature);
    }
    if (results.size() >= capacity) {
      results.clear();
    }
    return results.computeIfAbsent(
        List.of(key.bytes(), message, signature), signed -> key.verifies(message, signature));
  }
}
