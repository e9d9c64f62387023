package muniment.client;

import static java.util.function.Predicate.not;

import com.google.protobuf.ByteString;
import io.grpc.Deadline;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Supplier;
import muniment.v1.LedgerServiceGrpc;
import muniment.v1.Proof.ConsistencyPath;
import muniment.v1.Proof.GetConsistencyProofRequest;
import muniment.v1.Proof.GetConsistencyProofResponse;
import muniment.verifier.Checkpoint;
import muniment.verifier.InvalidEvidenceException;

/**
 * The newest verified checkpoint. Every other checkpoint must be consistent with it. Thread-safe.
 *
 * <p>The thread that has the turn handles the checkpoints of all waiting threads: it proves them,
 * and writes the file once.
 */
final class Pin {
  private static final int KNOWN_MAX = 64;

  private final Cluster cluster;
  private final KnownEpochs epochs;

  private final PinFile file;

  private final Queue<Offer> waiting = new ConcurrentLinkedQueue<>();

  /** Taken while new checkpoints are compared with the newest one. */
  private final Turn turn = new Turn();

  private final OfferedProofs proofs = new OfferedProofs();

  /** Recent checkpoints that are verified and consistent. The newest comes first. */
  private final Deque<Checkpoint> known = new ConcurrentLinkedDeque<>();

  /** What the file held at the start. It is not verified if the trust file lacks its epoch. */
  private final Checkpoint inherited;

  private volatile Checkpoint newest;

  /** The checkpoints of one caller, each with the endpoint that sent it. */
  private static final class Offer {
    final Map<Checkpoint, String> checkpoints;

    volatile boolean isAccepted;

    Offer(Map<Checkpoint, String> checkpoints) {
      this.checkpoints = checkpoints;
    }
  }

  Pin(Cluster cluster, KnownEpochs epochs, Path stateDirectory) {
    this.cluster = cluster;
    this.epochs = epochs;
    file = new PinFile(stateDirectory, epochs);
    inherited = file.parse();
    if (inherited != null && !epochs.trust().endsBefore(inherited)) {
      file.verify(inherited);
      newest = inherited;
    }
  }

  /** Returns the pin. The first call verifies one that an earlier process left in a later epoch. */
  Optional<Checkpoint> newest(Deadline deadline) {
    if (newest == null && inherited != null) {
      epochs.reach(inherited, deadline);
      file.verify(inherited);
      turn.run(() -> newest != null, () -> newest = inherited, deadline);
    }
    return Optional.ofNullable(newest);
  }

  /** Returns the size from which a receipt should bring consistency proofs, or 0. */
  long size() {
    Checkpoint pinned = newest;
    return pinned == null ? 0 : pinned.size();
  }

  /** Keeps the consistency proofs that came with a receipt. */
  void offer(List<ConsistencyPath> paths) {
    proofs.keep(paths);
  }

  /**
   * Verifies a checkpoint's note, proves it consistent with the pin, and pins it if it is newer.
   */
  Checkpoint accept(String endpoint, ByteString note, Deadline deadline) {
    try {
      Checkpoint offered = Checkpoint.parse(note);
      if (known.stream().noneMatch(each -> each.note().equals(note))) {
        epochs.reach(offered, deadline);
        epochs.trust().verify(offered);
        acceptVerified(Map.of(offered, endpoint), deadline);
      }
      return offered;
    } catch (InvalidEvidenceException e) {
      throw new VerificationException(endpoint, e);
    }
  }

  /** As {@link #accept}, for checkpoints whose signatures are verified, each with its endpoint. */
  void acceptVerified(Map<Checkpoint, String> offered, Deadline deadline) {
    if (known.containsAll(offered.keySet())) {
      return;
    }
    newest(deadline); // An inherited pin comes first.
    Offer offer = new Offer(Map.copyOf(offered));
    waiting.add(offer);
    try {
      turn.run(
          () -> offer.isAccepted || known.containsAll(offered.keySet()),
          () -> acceptWaiting(deadline),
          deadline);
    } finally {
      waiting.remove(offer);
    }
  }

  private void acceptWaiting(Deadline deadline) {
    List<Offer> offers = new ArrayList<>(waiting);
    offers.removeIf(offer -> offer.isAccepted);
    Map<Checkpoint, String> offered = new HashMap<>();
    offers.forEach(offer -> offered.putAll(offer.checkpoints));
    merge(offered, deadline);
    while (true) {
      Checkpoint stored = file.read(deadline);
      if (stored != null) {
        merge(Map.of(stored, "the ledger"), deadline);
      }
      if (newest.equals(stored) || file.replace(stored, newest, deadline)) {
        break;
      }
    }
    offers.forEach(offer -> offer.isAccepted = true);
    offered.keySet().stream()
        .sorted(Comparator.comparingLong(Checkpoint::size))
        .forEach(this::remember);
  }

  private void remember(Checkpoint checkpoint) {
    if (!known.contains(checkpoint)) {
      known.addFirst(checkpoint);
    }
    if (known.size() > KNOWN_MAX) {
      known.removeLast();
    }
  }

  /** Throws if the ledger no longer has as many leaves as the pin. */
  void checkNotRolledBack(Deadline deadline) {
    newest(deadline).ifPresent(pinned -> proveConsistent(List.of(pinned), pinned, deadline));
  }

  /** Reads about a cosigned size. A ledger that does not reach that size was rolled back. */
  <T> T readCosigned(Checkpoint checkpoint, Supplier<T> read) {
    try {
      return read.get();
    } catch (RefusedException e) {
      throw aboutCosigned(checkpoint, e);
    }
  }

  private static MunimentException aboutCosigned(Checkpoint checkpoint, RefusedException refusal) {
    return refusal.reason() == Reason.RESUME_POINT_UNAVAILABLE
        ? rolledBack("the ledger", checkpoint, refusal.getMessage())
        : refusal;
  }

  static VerificationException rolledBack(String endpoint, Checkpoint verified, String found) {
    return new VerificationException(
        endpoint,
        "the ledger was rolled back: a verified checkpoint has " + verified + ", but " + found);
  }

  /** Checkpoints are consistent with each other if each is a prefix of the largest. */
  private void merge(Map<Checkpoint, String> offered, Deadline deadline) {
    Set<Checkpoint> all = new LinkedHashSet<>();
    if (newest != null) {
      all.add(newest);
    }
    offered.keySet().stream().filter(not(known::contains)).forEach(all::add);
    Checkpoint largest = Collections.max(all, Comparator.comparingLong(Checkpoint::size));
    List<Checkpoint> smaller = new ArrayList<>();
    for (Checkpoint each : all) {
      if (each.size() < largest.size()) {
        smaller.add(each);
      } else if (!each.root().equals(largest.root())) {
        throw forked(offered.getOrDefault(each, "the ledger"), largest, each);
      }
    }
    smaller.sort(Comparator.comparingLong(Checkpoint::size));
    List<Checkpoint> unproven = new ArrayList<>();
    for (int i = 0; i < smaller.size(); i++) {
      // The next one is proven in its own turn.
      Checkpoint next = i + 1 < smaller.size() ? smaller.get(i + 1) : largest;
      if (!proofs.prove(smaller.get(i), next) && !proofs.prove(smaller.get(i), largest)) {
        unproven.add(smaller.get(i));
      }
    }
    proveConsistent(unproven, largest, deadline);
    newest = largest;
  }

  private void proveConsistent(List<Checkpoint> smaller, Checkpoint newer, Deadline deadline) {
    List<Checkpoint> older = new ArrayList<>(smaller);
    older.removeIf(each -> each.size() == 0);
    var request = GetConsistencyProofRequest.newBuilder().setToSize(newer.size());
    List<GetConsistencyProofRequest> requests = new ArrayList<>();
    older.forEach(each -> requests.add(request.setFromSize(each.size()).build()));
    var method = LedgerServiceGrpc.getGetConsistencyProofMethod();
    try {
      new Pipeline<>(cluster, method, requests, GetConsistencyProofResponse::getHeader)
          .run(
              deadline,
              (response, i) -> {
                if (!older.get(i).isPrefixOf(newer, response.message().getPathList())) {
                  throw forked(response.endpoint(), older.get(i), newer);
                }
              });
    } catch (RefusedException e) {
      throw aboutCosigned(newer, e);
    }
  }

  private static VerificationException forked(String endpoint, Checkpoint one, Checkpoint other) {
    return new VerificationException(
        endpoint,
        "the ledger forked, or the proof is wrong: " + one + " is not consistent with " + other);
  }
}
