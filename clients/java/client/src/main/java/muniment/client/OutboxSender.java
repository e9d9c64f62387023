package muniment.client;

import java.sql.SQLException;
import java.time.Instant;
import java.util.List;

/** A relay's work on one kind of table. Its thread calls {@link #step} and {@link #close}. */
interface OutboxSender {
  /** Sends a batch, and returns whether there was work. */
  boolean step() throws SQLException;

  OutboxBacklog backlog() throws SQLException;

  List<Long> orphans(Instant acceptedFrom, String system) throws SQLException;

  void close();
}
