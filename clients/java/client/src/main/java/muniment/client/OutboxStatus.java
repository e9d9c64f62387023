package muniment.client;

import java.time.Instant;
import java.util.Optional;

/**
 * What one relay has done since it started.
 *
 * @param error why the relay's latest round failed; empty if it succeeded. An {@link Error} is
 *     given as the cause of an exception.
 * @param lastSuccess when a round last succeeded, also one that had nothing to send
 * @param sent how many rows it has marked as sent; two relays may both count a row
 * @param setAside how many rows it has set aside
 */
public record OutboxStatus(
    Optional<Exception> error, Optional<Instant> lastSuccess, long sent, long setAside) {}
