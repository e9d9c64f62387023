package muniment.client;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;

/** That no leaf beyond a tree size has changed what a record decides about. */
record Condition(long treeSize) {
  /** A larger size counts as this one, which can only refuse more. */
  private static final long SIZE_MAX = (1L << 40) - 1;

  Condition {
    if (treeSize < 0) {
      throw new IllegalArgumentException("a tree size cannot be negative: " + treeSize);
    }
  }

  /** Turns a UUIDv7 into the UUIDv8 that states this condition. */
  ByteString stateIn(ByteString requestId) {
    long size = Math.min(treeSize, SIZE_MAX);

    ByteBuffer id = ByteBuffer.wrap(requestId.toByteArray());
    id.put(6, (byte) 0x81).put(9, (byte) (size >>> 32)).putInt(10, (int) size);
    return ByteString.copyFrom(id);
  }
}
