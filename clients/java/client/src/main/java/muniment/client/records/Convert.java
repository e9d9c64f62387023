package muniment.client.records;

import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import java.time.Instant;
import java.util.Optional;
import muniment.v1.RecordOuterClass;

/** Conversions between Java values and the schema's. */
final class Convert {
  private Convert() {}

  static long millis(Instant time) {
    if (time.isBefore(Instant.EPOCH)) {
      throw new IllegalArgumentException("the time " + time + " is before 1970");
    }
    return time.toEpochMilli();
  }

  /** The schema's numbers are unsigned, so -1 would be recorded as 2^64 - 1. */
  static void requireUnsigned(String field, long value) {
    if (value < 0) {
      throw new IllegalArgumentException(
          field + " is " + value + ", but cannot be negative: leave it unset if it is unknown");
    }
  }

  static Optional<Instant> instantIfSet(long millis) {
    return millis == 0 ? Optional.empty() : Optional.of(Instant.ofEpochMilli(millis));
  }

  static RecordOuterClass.Leaf leaf(long index) {
    return RecordOuterClass.Leaf.newBuilder().setIndex(index).build();
  }

  /**
   * Returns the constant with this number, or the first one (unspecified) for an unknown number.
   */
  static <E> E constant(E[] constants, int number) {
    return constants[number >= 0 && number < constants.length ? number : 0];
  }

  static String describe(Message message) {
    String fields =
        TextFormat.printer()
            .escapingNonAscii(false)
            .emittingSingleLine(true)
            .printToString(message);
    return message.getDescriptorForType().getName() + "[" + fields.strip() + "]";
  }
}
