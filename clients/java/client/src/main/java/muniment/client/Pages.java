package muniment.client;

import io.grpc.Deadline;
import java.time.Duration;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Spliterators;
import java.util.function.Consumer;
import muniment.v1.LedgerServiceGrpc;
import muniment.v1.Read.ListRecordsRequest;
import muniment.v1.Read.ListRecordsResponse;
import muniment.verifier.Checkpoint;

/** Fetches a list one page at a time. All pages reflect the tree size of the first. */
final class Pages extends Spliterators.AbstractSpliterator<Entry> {
  private static final int PAGE_SIZE = 1000;

  private final Session session;
  private final Query query;
  private final Duration timeout;
  private Iterator<Entry> page = Collections.emptyIterator();
  private String token = "";
  private long next;
  private long treeSize;
  private boolean isLast;

  Pages(Session session, Query query, Duration timeout) {
    super(Long.MAX_VALUE, ORDERED | NONNULL | IMMUTABLE);
    this.session = session;
    this.query = query;
    this.timeout = timeout;
    next = query.from;
    isLast = query.from == query.until;
  }

  @Override
  public boolean tryAdvance(Consumer<? super Entry> action) {
    while (!page.hasNext()) {
      if (isLast) {
        return false;
      }
      fetch(Deadlines.after(timeout));
    }
    action.accept(page.next());
    return true;
  }

  private void fetch(Deadline deadline) {
    var request =
        ListRecordsRequest.newBuilder()
            .setFromLeaf(query.from)
            .setUntilLeaf(query.until == Long.MAX_VALUE ? 0 : query.until)
            .setFilter(query.filter)
            .setPageSize(PAGE_SIZE)
            .setPageToken(token)
            .build();
    Checkpoint pinned = session.pin().newest(deadline).orElse(null);
    var method = LedgerServiceGrpc.getListRecordsMethod();
    var response =
        session.cluster().read(method, request, ListRecordsResponse::getHeader, deadline);
    String endpoint = response.endpoint();
    ListRecordsResponse message = response.message();
    if (token.isEmpty()) {
      treeSize = message.getPinnedSize();
      if (pinned != null && treeSize < pinned.size()) {
        throw Pin.rolledBack(endpoint, pinned, "the tree has " + treeSize + " leaves");
      }
    } else if (treeSize != message.getPinnedSize()) {
      throw new VerificationException(
          endpoint, "the tree size differs from that of the previous page");
    }
    List<Entry> entries =
        session
            .reads()
            .page(endpoint, query, next, message.getRecordsList(), message.getProof(), deadline);
    long after = entries.isEmpty() ? next : entries.get(entries.size() - 1).leaf().index() + 1;
    if (message.getNextPageToken().isEmpty()
        && !query.isFiltered()
        && after < Math.min(treeSize, query.until)) {
      throw new VerificationException(
          endpoint, "the list is incomplete: it ends before leaf " + after);
    }
    next = after;
    token = message.getNextPageToken();
    isLast = token.isEmpty();
    page = entries.iterator();
  }
}
