package muniment.spring;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import muniment.client.LedgerClient;
import muniment.client.MunimentException;
import muniment.client.OutboxRelay;
import muniment.client.OutboxStatus;
import muniment.client.Reason;
import muniment.client.RefusedException;
import org.springframework.beans.factory.BeanFactory;

/** Checks that the ledger answers, and that the relay's latest round succeeded, if there is one. */
final class LedgerHealth {
  /** The details have this key exactly if the check failed. */
  private static final String ERROR = "error";

  private static final Duration DEADLINE = Duration.ofSeconds(5);

  private LedgerHealth() {}

  static Map<String, Object> details(BeanFactory beans) {
    Map<String, Object> details = new LinkedHashMap<>();
    OutboxRelay relay = beans.getBeanProvider(OutboxRelay.class).getIfUnique();
    if (relay != null) {
      OutboxStatus status = relay.status();
      status.lastSuccess().ifPresent(time -> details.put("relayLastSuccess", time.toString()));
      status.error().ifPresent(error -> details.put(ERROR, error.toString()));
    }
    try {
      beans.getBeanProvider(LedgerClient.class).ifUnique(each -> each.withDeadline(DEADLINE).get(0));
    } catch (MunimentException e) {
      // NOT_FOUND is the answer of an empty ledger.
      if (!(e instanceof RefusedException refusal && refusal.reason() == Reason.NOT_FOUND)) {
        details.putIfAbsent(ERROR, e.toString());
      }
    }
    return details;
  }

  /** Returns the code of Boot's status for these details. */
  static String status(Map<String, Object> details) {
    return details.containsKey(ERROR) ? "DOWN" : "UP";
  }
}
