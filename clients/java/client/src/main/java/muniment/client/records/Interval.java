package muniment.client.records;

import java.time.Instant;
import java.util.Optional;
import muniment.v1.RecordOuterClass;

/**
 * A half-open period. The ledger keeps milliseconds.
 *
 * @param start the start, inclusive
 * @param end the end, exclusive, or empty if the period has no end
 */
public record Interval(Instant start, Optional<Instant> end) {
  /** Rejects a period that does not end after its start. */
  public Interval {
    if (end.isPresent() && Convert.millis(end.get()) <= Convert.millis(start)) {
      throw new IllegalArgumentException(
          "the end " + end.get() + " is not after the start " + start);
    }
  }

  /** Returns the period from {@code start} up to, but excluding, {@code end}. */
  public static Interval between(Instant start, Instant end) {
    return new Interval(start, Optional.of(end));
  }

  /** Returns a period without an end. */
  public static Interval startingAt(Instant start) {
    return new Interval(start, Optional.empty());
  }

  static Interval from(RecordOuterClass.Period period) {
    return new Interval(
        Instant.ofEpochMilli(period.getFromMs()), Convert.instantIfSet(period.getToMs()));
  }

  /** Returns the generated message. */
  public RecordOuterClass.Period toMessage() {
    return RecordOuterClass.Period.newBuilder()
        .setFromMs(Convert.millis(start))
        .setToMs(end.map(Convert::millis).orElse(0L))
        .build();
  }
}
