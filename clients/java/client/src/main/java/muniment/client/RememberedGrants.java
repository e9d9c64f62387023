package muniment.client;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.OptionalLong;
import java.util.SequencedMap;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass.AccessExecuted;

/**
 * The grants that covered recent permits, which saves most searches. A stale entry does no harm,
 * because the ledger judges every permit. Thread-safe.
 */
final class RememberedGrants {
  private static final int ENTRIES_MAX = 1024;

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
  private final SequencedMap<Use, Long> leaves = new LinkedHashMap<>(16, 0.75f, true);

  synchronized OptionalLong of(LedgerRecord access) {
    Long leaf = leaves.get(Use.of(access));
    return leaf == null ? OptionalLong.empty() : OptionalLong.of(leaf);
  }

  /** Keeps the grant that a search found, or forgets the old one if none covers the access. */
  synchronized void update(FoundAuthorisation found) {
    Use use = Use.of(found.record());
    if (!found.isCovered()) {
      leaves.remove(use);
      return;
    }

    leaves.put(use, found.closest().orElseThrow());
    if (leaves.size() > ENTRIES_MAX) {
      leaves.pollFirstEntry();
    }
  }
}
