package muniment.client;

import io.grpc.Deadline;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import muniment.client.OutboxTable.Check;
import muniment.client.OutboxTable.Claim;
import muniment.client.OutboxTable.Origin;
import muniment.client.OutboxTable.Row;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass.Record;
import muniment.v1.RecordOuterClass.Stream;
import muniment.verifier.Leaf;

/** Sends the rows of {@code muniment_outbox}, at the stream positions that the database chooses. */
final class OutboxStreamSender implements OutboxSender {
  private static final int FOUND_PAGE_SIZE = 256;

  private final OutboxSql sql;
  private final ClientBuilder builder;
  private final String submitter;
  private final OutboxProgress progress;
  private final OutboxFence fence = new OutboxFence(OutboxFence.SETTLING_TIME);

  /** Both are null until the database has responded. Only the relay's thread uses them. */
  private OutboxTable table;

  private MunimentClient client;

  /** The ledger has no record of this outbox in this range of leaves, so it is not listed again. */
  private long clearFrom;

  private long clearUntil;

  OutboxStreamSender(
      OutboxSql sql, ClientBuilder builder, String submitter, OutboxProgress progress) {
    this.sql = sql;
    this.builder = builder;
    this.submitter = submitter;
    this.progress = progress;
  }

  @Override
  public boolean step() throws SQLException {
    if (client == null) {
      table = OutboxTable.open(sql, submitter);
      client = builder.streamKey(table.streamKey()).build();
    }
    Origin origin = table.origin();
    fence.note(origin);
    if (!origin.isChecked()) {
      if (!fence.isOpen(() -> OutboxFence.flush(client))) {
        return false;
      }
      Optional<Check> check = table.unchecked();
      if (check.isPresent() && check.get().incarnation().equals(origin.incarnation())) {
        compare(check.get());
      }
      return true;
    }
    if (origin.isRestored()) {
      table.requestCheck();
      return true;
    }
    Optional<Claim> claim = table.claim();
    if (claim.isEmpty()) {
      return false;
    }
    if (!fence.knowsTime()) {
      fence.follow(OutboxFence.flush(client));
    }
    if (isOutOfDate(claim.get())) {
      table.requestCheck();
    } else {
      send(claim.get().rows());
    }
    return true;
  }

  @Override
  public OutboxBacklog backlog() throws SQLException {
    return sql.backlog("muniment_outbox", OutboxDialect.POSTGRESQL.oldestAgeMs);
  }

  @Override
  public List<Long> orphans(Instant acceptedFrom, String system) {
    throw new IllegalStateException(
        "this relay has no dialect: read the table muniment_outbox_orphans instead");
  }

  @Override
  public void close() {
    if (client != null) {
      client.close();
    }
  }

  /**
   * Writes rows in order, up to the first one that is refused. It finds that one by halving the
   * batch. Returns whether all were written.
   */
  private boolean send(List<Row> batch) throws SQLException {
    try {
      table.sent(submit(batch));
      progress.sent(batch.size());
      return true;
    } catch (MunimentException e) {
      Collection<MunimentException> errors =
          e instanceof PartialBatchException partial ? partial.failed().values() : List.of(e);
      if (errors.stream().anyMatch(OutboxStreamSender::isConflict)) {
        table.requestCheck();
        throw e;
      }
      if (errors.stream().noneMatch(this::isFaultOfRow)) {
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

  private List<String> submit(List<Row> batch) throws SQLException {
    List<LedgerRecord> records = new ArrayList<>();
    for (Row row : batch) {
      Stream.Builder position =
          Stream.newBuilder().setId(table.prefix() + row.stream()).setSequence(row.sequence());
      Record record = Outbox.decode(row.record()).toBuilder().setStream(position).build();
      records.add(LedgerRecord.fromMessage(record));
    }
    List<Submitted> results = write(records);
    List<String> written = new ArrayList<>();
    for (int i = 0; i < batch.size(); i++) {
      long occurredMs = records.get(i).toMessage().getOccurredAt().getFromMs();
      Submitted result = results.get(i);
      written.add(batch.get(i).writtenAs(occurredMs, result.leaf(), result.verdict()));
    }
    return written;
  }

  /** Submits records, unless the tables are no longer those that gave them their positions. */
  private List<Submitted> write(List<LedgerRecord> records) throws SQLException {
    Deadline deadline = Deadlines.after(OutboxFence.WRITE_TIMEOUT);
    Writes writes = client.session().writes();
    while (true) {
      Submission batch = writes.prepare(records);
      batch.keep(fence.deadline());
      if (!fence.isSame(table.origin())) {
        throw new SQLException(
            "the tables were restored or their settings changed while a batch was claimed");
      }
      try {
        List<Submitted> results = writes.write(List.of(batch), Confirmation.RECEIPT, deadline);
        fence.follow(results.get(results.size() - 1).acceptedAt().toEpochMilli());
        return results;
      } catch (MunimentException e) {
        // After an idle minute, the known time is too old.
        if (!fence.follow(OutboxRefusals.timeOfExpiry(e))) {
          throw e;
        }
      }
    }
  }

  private void setAside(Row row, String reason) throws SQLException {
    Optional<Long> id = table.refused(row, reason);
    if (id.isPresent()) {
      progress.setAside(id.get(), reason);
    }
  }

  private static boolean isConflict(MunimentException error) {
    return error instanceof SequenceConflictException
        || error instanceof RefusedException refusal
            && refusal.reason() == Reason.REQUEST_ID_REUSED;
  }

  private boolean isFaultOfRow(MunimentException error) {
    return error instanceof RefusedException refusal
        && OutboxRefusals.isFaultOfRow(client, refusal);
  }

  /**
   * Asks the ledger whether it has records of this outbox that the tables do not know. Some
   * restores leave no trace in the database, and the claimed positions would then be used twice.
   * Only the relay that has the claim asks, so relays do not hold each other up.
   */
  private boolean isOutOfDate(Claim claim) {
    if (claim.fromLeaf() < clearFrom || claim.fromLeaf() > clearUntil) {
      clearFrom = claim.fromLeaf();
      clearUntil = clearFrom;
    }
    Query query =
        Query.all()
            .fromLeaf(clearUntil)
            .submitter(builder.bureau())
            .acceptedFrom(claim.acceptedFrom());
    for (Iterator<Entry> entries = client.list(query).iterator(); entries.hasNext(); ) {
      Leaf leaf = entries.next().leaf();
      Optional<Row> written = rowOf(leaf);
      if (written.isPresent() && !claim.knows(written.get())) {
        return true;
      }
      clearUntil = leaf.index() + 1;
      if (written.isPresent()) {
        clearFrom = clearUntil;
      }
    }
    return false;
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
