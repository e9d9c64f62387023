package muniment.client;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;

/** What must hold for the ledger to append a record. The request id states it. */
sealed interface Condition {
  /** Turns a UUIDv7 into the UUIDv8 that states this condition. */
  ByteString stateIn(ByteString requestId);

  /** That no leaf beyond a tree size has changed what a record decides about. */
  record UnchangedSince(long treeSize) implements Condition {
    /** A larger size counts as this one, which can only refuse more. */
    private static final long SIZE_MAX = (1L << 40) - 1;

    public UnchangedSince {
      if (treeSize < 0) {
        throw new IllegalArgumentException("a tree size cannot be negative: " + treeSize);
      }
    }

    @Override
    public ByteString stateIn(ByteString requestId) {
      long size = Math.min(treeSize, SIZE_MAX);

      ByteBuffer id = ByteBuffer.wrap(requestId.toByteArray());
      id.put(6, (byte) 0x81).put(9, (byte) (size >>> 32)).putInt(10, (int) size);
      return ByteString.copyFrom(id);
    }
  }

  /** That a check allows the access or the licence's use. */
  record Allowed() implements Condition {
    @Override
    public ByteString stateIn(ByteString requestId) {
      byte[] id = requestId.toByteArray();
      id[6] = (byte) 0x82;
      return ByteString.copyFrom(id);
    }
  }
}
