package muniment.client;

import java.util.List;
import muniment.client.records.AccessExecuted;
import muniment.client.records.Actor;
import muniment.client.records.LedgerRecord;
import muniment.client.records.Side;

/** Decides whether a refusal sets one row aside, or makes all rows wait. */
final class OutboxRefusals {
  private OutboxRefusals() {}

  /** Returns whether other rows would not get the refusal that this row got. */
  static boolean isFaultOfRow(MunimentClient client, RefusedException refusal) {
    return switch (refusal.reason()) {
      case INVALID_RECORD,
              INVALID_IDENTIFIER,
              PERSONAL_DATA,
              NOT_CANONICAL,
              RECORD_TOO_LARGE,
              UNSAFE_MEMBERSHIP_CHANGE,
              CONDITION_FAILED ->
          true;
      // Except for the repetition of an earlier refusal, whose cause may have passed.
      case DECISION_REFUSED -> !violates(refusal, "request_id");
      // A decision is dated in the future.
      case CLIENT_CLOCK -> violates(refusal, "occurred_at");
      case NOT_PERMITTED -> mayWrite(client);
      default -> false;
    };
  }

  /**
   * Returns the ledger's time if a request id was refused as expired, or else 0. Only that refusal
   * has the time of an applied entry. Others have a member's clock, which may be ahead.
   */
  static long timeOfExpiry(MunimentException error) {
    return error instanceof RefusedException refusal
            && refusal.reason() == Reason.EXPIRED
            && violates(refusal, "request_id")
        ? refusal.number("ledger_time_ms").orElse(0)
        : 0;
  }

  private static boolean violates(RefusedException refusal, String field) {
    return refusal.violations().stream().anyMatch(each -> each.subject().equals(field));
  }

  /** An ordinary record. Submit it only under an id from 1970, which the ledger never accepts. */
  private static LedgerRecord probe(String provider) {
    AccessExecuted access =
        AccessExecuted.builder()
            .side(Side.PROVIDER)
            .exchange("probe")
            .provider(provider)
            .consumer("bureau:other")
            .dataSet("dataset:probe")
            .build();
    return LedgerRecord.builder(access).actor(Actor.ofSystem("system:outbox-relay")).build();
  }

  /**
   * NOT_PERMITTED names no field, so its cause may be the row's kind or parties, or the
   * certificate. A member looks at the request id only after the caller's rights.
   */
  private static boolean mayWrite(MunimentClient client) {
    // A department may report only in its own names.
    List<String> scope = client.session().cluster().scope();
    List<String> providers = scope.isEmpty() ? List.of("bureau:probe") : scope;

    return providers.stream().anyMatch(entry -> mayReportAs(client, entry.replace("*", "probe")));
  }

  private static boolean mayReportAs(MunimentClient client, String provider) {
    Prepared probe;
    try {
      probe = client.session().writes().prepare(List.of(probe(provider))).slots.get(0).record;
    } catch (RefusedException e) {
      // The prefix's scheme has no such name.
      return false;
    }

    RefusedException refusal =
        new OutboxLedger(client).submit(List.of(probe), OutboxWindow.at(0)).get(0).refusal();
    return refusal != null && refusal.reason() == Reason.EXPIRED;
  }
}
