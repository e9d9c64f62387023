package muniment.client;

import java.time.Duration;

/**
 * The rows of an outbox that are not sent. Every relay of the outbox reports the same.
 *
 * @param waiting how many committed rows wait for the ledger
 * @param setAside how many rows the ledger has refused
 * @param oldestAge how long the oldest waiting row has waited; zero if none waits
 */
public record OutboxBacklog(long waiting, long setAside, Duration oldestAge) {}
