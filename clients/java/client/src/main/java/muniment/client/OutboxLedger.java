package muniment.client;

import com.google.protobuf.ByteString;
import io.grpc.Deadline;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import muniment.client.OutboxCalls.Outcome;
import muniment.client.OutboxCalls.Request;
import muniment.v1.LedgerServiceGrpc;
import muniment.v1.Read.GetRecordRequest;
import muniment.v1.Read.GetRecordResponse;
import muniment.v1.Read.ListRecordsRequest;
import muniment.v1.Read.ListRecordsResponse;
import muniment.v1.Read.StoredRecord;
import muniment.v1.RecordOuterClass.Record;
import muniment.v1.Submit.SubmitRequest;
import muniment.v1.Submit.SubmitResponse;
import muniment.verifier.Leaf;

/**
 * The ledger's calls for {@link OutboxRowSender}. Unlike the client's own writes, they never choose
 * another request id or blind. Thread-safe.
 */
final class OutboxLedger {
  private static final int PAGE_SIZE = 512;

  /** Leaves that are further apart are proven by separate lists. */
  private static final int GAP_MAX = 256;

  private final MunimentClient client;
  private final Cluster cluster;

  OutboxLedger(MunimentClient client) {
    this.client = client;
    cluster = client.session().cluster();
  }

  /** Returns the unproven leaves of those digests that the ledger has, by linearizable reads. */
  Map<ByteString, Long> find(List<ByteString> digests) {
    List<Request<GetRecordRequest>> requests = new ArrayList<>();
    for (ByteString digest : digests) {
      requests.add(isSigned -> GetRecordRequest.newBuilder().setRecordDigest(digest).build());
    }
    var method = LedgerServiceGrpc.getGetRecordMethod();
    var outcomes = new OutboxCalls<>(client, method, requests, GetRecordResponse::getHeader).run();
    Map<ByteString, Long> found = new HashMap<>();
    for (int i = 0; i < digests.size(); i++) {
      Outcome<GetRecordResponse> outcome = outcomes.get(i);
      if (outcome.refusal() == null) {
        found.put(digests.get(i), outcome.response().getRecord().getLeafIndex());
      } else if (outcome.refusal().reason() != Reason.NOT_FOUND) {
        throw outcome.refusal();
      }
    }
    return found;
  }

  /**
   * Sends records side by side, with one call each. A batch would need one request id for rows that
   * another relay may group differently, and a member commits the items of {@code SubmitStream} one
   * by one unless they have a stream.
   */
  List<Outcome<SubmitResponse>> submit(List<Prepared> records, OutboxWindow window) {
    List<Request<SubmitRequest>> requests = new ArrayList<>();
    for (Prepared record : records) {
      ByteString id = window.requestId(record.encoded().getBlind());
      requests.add(isSigned -> request(id, record, isSigned));
    }
    var method = LedgerServiceGrpc.getSubmitMethod();
    return new OutboxCalls<>(client, method, requests, SubmitResponse::getHeader).run();
  }

  private SubmitRequest request(ByteString id, Prepared record, boolean isSigned) {
    Submission submission = new Submission(id, List.of(record));
    ByteString admission = client.session().writes().admission(isSigned, List.of(submission));

    return SubmitRequest.newBuilder()
        .setRequestId(id)
        .setRecord(record.encoded())
        .setAdmission(admission)
        .build();
  }

  /**
   * Waits until the leaves are cosigned, and proves them with one list for each run of neighbours.
   * Returns the bureau's proven leaves in those runs, by their indexes.
   */
  Map<Long, Leaf> prove(Collection<Long> indexes) {
    TreeSet<Long> left = new TreeSet<>(indexes);
    Map<Long, Leaf> proven = new HashMap<>();
    client.receipt(left.last());
    while (!left.isEmpty()) {
      long first = left.pollFirst();
      long last = first;
      while (!left.isEmpty() && left.first() - last <= GAP_MAX) {
        last = left.pollFirst();
      }
      client
          .list(ofBureau().fromLeaf(first).untilLeaf(last + 1))
          .filter(Entry::isProven)
          .forEach(entry -> proven.put(entry.leaf().index(), entry.leaf()));
    }
    return proven;
  }

  /** Some of the bureau's leaves with their blinds, and the next page's token, unless it is empty. */
  record Page(Map<Long, ByteString> blinds, String nextToken) {}

  /** Lists the records of one acting system. The client's own list does not return blinds. */
  Page list(Instant acceptedFrom, String system, String token) {
    Query query = ofBureau().acceptedFrom(acceptedFrom);
    var request =
        ListRecordsRequest.newBuilder()
            .setFilter(query.filter)
            .setPageSize(PAGE_SIZE)
            .setPageToken(token)
            .build();
    var method = LedgerServiceGrpc.getListRecordsMethod();
    Deadline deadline = client.deadline();
    var response = cluster.read(method, request, ListRecordsResponse::getHeader, deadline);
    ListRecordsResponse page = response.message();
    List<StoredRecord> stored = page.getRecordsList();
    Reads reads = client.session().reads();
    List<Entry> entries =
        reads.page(response.endpoint(), query, 0, stored, page.getProof(), deadline);
    Map<Long, ByteString> blinds = new LinkedHashMap<>();
    for (int i = 0; i < entries.size(); i++) {
      Leaf leaf = entries.get(i).leaf();
      Record record = leaf.message().orElse(Record.getDefaultInstance());
      // No row has a stream.
      if (!record.hasStream() && record.getActor().getSystem().equals(system)) {
        blinds.put(leaf.index(), stored.get(i).getContent().getBlind());
      }
    }
    return new Page(blinds, page.getNextPageToken());
  }

  private Query ofBureau() {
    return Query.all().submitter(client.session().bureau());
  }
}
