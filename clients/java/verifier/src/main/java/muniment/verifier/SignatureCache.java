package muniment.verifier;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Remembers valid signatures: the receipts of one batch share their admission and checkpoint. */
final class SignatureCache {
  static final SignatureCache NONE = new SignatureCache(0);

  private final int capacity;
  private final Set<List<ByteString>> valid = ConcurrentHashMap.newKeySet();

  SignatureCache(int capacity) {
    this.capacity = capacity;
  }

  boolean verifies(Ed25519Key key, ByteString message, ByteString signature) {
    if (capacity == 0) {
      return key.verifies(message, signature);
    }
    List<ByteString> signed = List.of(key.bytes(), message, signature);
    if (valid.contains(signed)) {
      return true;
    }
    if (!key.verifies(message, signature)) {
      return false;
    }
    if (valid.size() >= capacity) {
      valid.clear();
    }
    valid.add(signed);
    return true;
  }
}
