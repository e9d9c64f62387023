package muniment.client;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass.AccessExecuted;

/** The grants that covered recent permits, which saves most searches. Thread-safe. */
final class RememberedGrants {
  private static final int ENTRIES_MAX = 1024;

  /** Both sides of an exchange must cite the same grant, so each must soon notice a newer one. */
  private static final long LIFETIME_NANOS = Duration.ofSeconds(1).toNanos();

  /** A grant, and when a search found it. */
  record Found(long leaf, long atNanos) {
    boolean isRecent() {
      return System.nanoTime() - atNanos < LIFETIME_NANOS;
    }
  }

  /** What a grant is remembered for. */
  private record Use(
      int side,
      String provider,
      String consumer,
      String dataSet,
      String purpose,
      List<String> items) {
    static Use of(LedgerRecord record) {
      AccessExecuted access = record.toMessage().getAccessExecuted();
      return new Use(
          access.getSideValue(),
          access.getProvider(),
          access.getConsumer(),
          access.getDataSet(),
          access.getPurpose(),
          access.getItemsList());
    }
  }

  /** In the order of their last use. */
  private final SequencedMap<Use, Found> leaves = new LinkedHashMap<>(16, 0.75f, true);

  synchronized Optional<Found> of(LedgerRecord access) {
    return Optional.ofNullable(leaves.get(Use.of(access)));
  }

  /** Makes a grant recent again, after a search that got no answer. */
  synchronized void renew(LedgerRecord access) {
    leaves.computeIfPresent(Use.of(access), (_, old) -> new Found(old.leaf(), System.nanoTime()));
  }

  /** Keeps the grant that a search found, or forgets the old one if none covers the access. */
  synchronized void update(FoundAuthorisation found) {
    Use use = Use.of(found.record());
    if (!found.isCovered()) {
      leaves.remove(use);
      return;
    }

    leaves.put(use, new Found(found.closest().orElseThrow(), System.nanoTime()));
    if (leaves.size() > ENTRIES_MAX) {
      leaves.pollFirstEntry();
    }
  }
}
