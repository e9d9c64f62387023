package muniment.client;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import javax.sql.DataSource;
import muniment.client.OutboxTable.Check;
import muniment.client.OutboxTable.Row;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass.Record;
import muniment.v1.RecordOuterClass.Stream;
import muniment.verifier.Leaf;
import org.bouncycastle.util.encoders.Hex;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the rows of an {@link Outbox} to the ledger, on a thread of its own. Any number of relays
 * may run at once, in Java or in Go. A relay logs failures of the database and of the ledger, and
 * tries again.
 */
public final class OutboxRelay implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(OutboxRelay.class);
  private static final long POLL_INTERVAL_MS = 200;
  private static final long RETRY_INTERVAL_MS = 2000;
  private static final int FOUND_PAGE_SIZE = 256;

  private final DataSource database;
  private final ClientBuilder builder;
  private final String submitter;
  private final CountDownLatch closed = new CountDownLatch(1);
  private final Thread thread = new Thread(this::run, "muniment-outbox");

  /** Both are null until the database has responded. Only the thread uses them. */
  private OutboxTable table;

  private MunimentClient client;

  private OutboxRelay(DataSource database, ClientBuilder builder, String submitter) {
    this.database = database;
    this.builder = builder;
    this.submitter = submitter;
  }

  /**
   * Starts a relay. It runs, and keeps the JVM running, until it is closed.
   *
   * @param database a connection pool that finds the outbox's tables through its search path
   * @param builder for the relay's own client, which gets the outbox's stream key; do not use it
   *     afterwards
   * @throws ConfigurationException if no client can be built
   */
  public static OutboxRelay start(DataSource database, ClientBuilder builder) {
    Objects.requireNonNull(database);
    if (builder.bureau() == 0) {
      throw new ConfigurationException(
          "the client has no bureau number: set bureau in its context or builder");
    }
    try (MunimentClient probe = builder.build()) {
      String ledger = Hex.toHexString(probe.trustFile().ledgerId().toByteArray());
      String submitter = "bureau " + builder.bureau() + " of ledger " + ledger;
      OutboxRelay relay = new OutboxRelay(database, builder, submitter);
      relay.thread.start();
      return relay;
    }
  }

  /** Stops the relay and waits for it. The next relay finishes a batch that was being sent. */
  @Override
  public void close() {
    closed.countDown();
    thread.interrupt();
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void run() {
    try {
      long pauseMs = 0;
      while (!closed.await(pauseMs, TimeUnit.MILLISECONDS)) {
        try {
          pauseMs = step() ? 0 : POLL_INTERVAL_MS;
        } catch (SQLException | RuntimeException e) {
          pauseMs = RETRY_INTERVAL_MS;
          if (closed.getCount() > 0) {
            LOG.warn("the outbox relay failed, and will try again: {}", e.toString());
          }
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      if (client != null) {
        client.close();
      }
    }
  }

  /** Returns whether there was work. */
  private boolean step() throws SQLException {
    if (client == null) {
      table = OutboxTable.open(database, submitter);
      client = builder.streamKey(table.streamKey()).build();
    }
    List<Row> batch = table.claim();
    if (!batch.isEmpty()) {
      send(batch);
      return true;
    }
    Optional<Check> check = table.unchecked();
    if (check.isPresent()) {
      compare(check.get());
    }
    return check.isPresent();
  }

  /**
   * Writes rows in order, up to the first one that is refused. It finds that one by halving the
   * batch. Returns whether all were written.
   */
  private boolean send(List<Row> batch) throws SQLException {
    try {
      table.sent(submit(batch));
      return true;
    } catch (MunimentException e) {
      Collection<MunimentException> errors =
          e instanceof PartialBatchException partial ? partial.failed().values() : List.of(e);
      if (errors.stream().anyMatch(OutboxRelay::isConflict)) {
        table.requestCheck();
        throw e;
      }
      if (errors.stream().noneMatch(OutboxRelay::isFaultOfRow)) {
        throw e;
      }
      if (batch.size() == 1) {
        setAside(batch.get(0), e.getMessage());
        return false;
      }
    }
    int half = batch.size() / 2;
    return send(batch.subList(0, half)) && send(batch.subList(half, batch.size()));
  }

  private List<String> submit(List<Row> batch) {
    List<LedgerRecord> records = new ArrayList<>();
    for (Row row : batch) {
      Stream.Builder position =
          Stream.newBuilder().setId(table.prefix() + row.stream()).setSequence(row.sequence());
      Record record = Outbox.decode(row.record()).toBuilder().setStream(position).build();
      records.add(LedgerRecord.fromMessage(record));
    }
    List<Submitted> results = client.submitBatch(records);
    List<String> written = new ArrayList<>();
    for (int i = 0; i < batch.size(); i++) {
      long occurredMs = records.get(i).toMessage().getOccurredAt().getFromMs();
      Submitted result = results.get(i);
      written.add(batch.get(i).writtenAs(occurredMs, result.leaf(), result.verdict()));
    }
    return written;
  }

  private void setAside(Row row, String reason) throws SQLException {
    Optional<Long> id = table.refused(row, reason);
    if (id.isPresent()) {
      LOG.error("the ledger refused row {} of the outbox, which is set aside: {}", id.get(), reason);
    }
  }

  private static boolean isConflict(MunimentException error) {
    return error instanceof SequenceConflictException
        || error instanceof RefusedException refusal
            && refusal.reason() == Reason.REQUEST_ID_REUSED;
  }

  /** Returns whether an error is a refusal that other rows would not get. */
  private static boolean isFaultOfRow(MunimentException error) {
    if (!(error instanceof RefusedException refusal)) {
      return false;
    }
    String message = refusal.getMessage();
    return switch (refusal.reason()) {
      case INVALID_RECORD,
              INVALID_IDENTIFIER,
              PERSONAL_DATA,
              NOT_CANONICAL,
              RECORD_TOO_LARGE,
              DECISION_REFUSED,
              UNSAFE_MEMBERSHIP_CHANGE ->
          true;
      // A decision is dated in the future.
      case CLIENT_CLOCK -> message.contains("occurred_at");
      // Except for a certificate of another bureau, or of a node.
      case NOT_PERMITTED ->
          !message.contains("record.submitter") && !message.contains("this method");
      default -> false;
    };
  }

  /**
   * Reports the outbox's records that the table may not know, because the database may have been
   * restored.
   */
  private void compare(Check check) throws SQLException {
    Query query =
        Query.all()
            .fromLeaf(check.fromLeaf())
            .submitter(builder.bureau())
            .acceptedFrom(check.acceptedFrom());
    List<String> page = new ArrayList<>();
    for (Iterator<Entry> entries = client.list(query).iterator(); entries.hasNext(); ) {
      Entry entry = entries.next();
      Leaf leaf = entry.leaf();
      Optional<Row> row = rowOf(leaf);
      if (row.isEmpty()) {
        continue;
      }
      if (!entry.isProven()) {
        // Wait until it is cosigned. The next step lists it again.
        client.receipt(leaf.index());
        return;
      }
      page.add(row.get().writtenAs(leaf.occurredAt().toEpochMilli(), leaf.index(), leaf.verdict()));
      if (page.size() == FOUND_PAGE_SIZE) {
        if (!table.found(check, page, false)) {
          return;
        }
        page.clear();
      }
    }
    table.found(check, page, true);
  }

  /** Returns the row that a leaf was made from, if it is of this outbox. */
  private Optional<Row> rowOf(Leaf leaf) {
    if (leaf.message().isEmpty()) {
      throw new ConfigurationException(
          "leaf " + leaf.index() + " is withheld: use a certificate of bureau " + builder.bureau());
    }
    Record record = leaf.message().get();
    String name = record.getStream().getId();
    String number = name.startsWith(table.prefix()) ? name.substring(table.prefix().length()) : "";
    if (!number.matches("[0-9]{1,9}")) {
      return Optional.empty();
    }
    byte[] stored = Outbox.asStored(record).toByteArray();
    return Optional.of(new Row(Integer.parseInt(number), record.getStream().getSequence(), stored));
  }
}
