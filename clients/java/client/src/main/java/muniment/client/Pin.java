package muniment.client;

import com.google.protobuf.ByteString;
import io.grpc.Deadline;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import muniment.v1.LedgerServiceGrpc;
import muniment.v1.Proof.GetConsistencyProofRequest;
import muniment.v1.Proof.GetConsistencyProofResponse;
import muniment.verifier.Checkpoint;
import muniment.verifier.InvalidEvidenceException;

/**
 * The newest verified checkpoint. Every other checkpoint must be consistent with it. Thread-safe.
 */
final class Pin {
  private static final int KNOWN_MAX = 64;

  private final Cluster cluster;
  private final KnownEpochs epochs;

  /** Null without a state directory. */
  private final PinFile file;

  /** Held while a new checkpoint is compared with the newest one. */
  private final ReentrantLock lock = new ReentrantLock();

  /** Recent checkpoints that are verified and consistent. */
  private final Queue<Checkpoint> known = new ConcurrentLinkedQueue<>();

  /** What the file held at the start. It is not verified if the trust file lacks its epoch. */
  private final Checkpoint inherited;

  private volatile Checkpoint newest;

  Pin(Cluster cluster, KnownEpochs epochs, Path stateDirectory) {
    this.cluster = cluster;
    this.epochs = epochs;
    file = stateDirectory == null ? null : new PinFile(stateDirectory, epochs);
    inherited = file == null ? null : file.parse();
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
      lock(deadline);
      try {
        newest = Objects.requireNonNullElse(newest, inherited);
      } finally {
        lock.unlock();
      }
    }
    return Optional.ofNullable(newest);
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
        acceptVerified(endpoint, offered, deadline);
      }
      return offered;
    } catch (InvalidEvidenceException e) {
      throw new VerificationException(endpoint, e);
    }
  }

  /** As {@link #accept}, for a checkpoint whose signatures are verified. */
  void acceptVerified(String endpoint, Checkpoint offered, Deadline deadline) {
    if (known.contains(offered)) {
      return;
    }
    newest(deadline); // An inherited pin comes first.
    lock(deadline);
    try {
      merge(endpoint, offered, deadline);
      while (file != null) {
        Checkpoint stored = file.read(deadline);
        if (stored != null) {
          merge(endpoint, stored, deadline);
        }
        if (newest.equals(stored) || file.replace(stored, newest)) {
          break;
        }
      }
      if (!known.contains(offered) && known.add(offered) && known.size() > KNOWN_MAX) {
        known.remove();
      }
    } finally {
      lock.unlock();
    }
  }

  /** Throws if the ledger no longer has as many leaves as the pin. */
  void checkNotRolledBack(Deadline deadline) {
    newest(deadline).ifPresent(pinned -> proveConsistent(pinned, pinned, deadline));
  }

  /** Reads about a cosigned size. A ledger that does not reach that size was rolled back. */
  <T> T readCosigned(Checkpoint checkpoint, Supplier<T> read) {
    try {
      return read.get();
    } catch (RefusedException e) {
      if (e.reason() == Reason.RESUME_POINT_UNAVAILABLE) {
        throw rolledBack("the ledger", checkpoint, e.getMessage());
      }
      throw e;
    }
  }

  static VerificationException rolledBack(String endpoint, Checkpoint verified, String found) {
    return new VerificationException(
        endpoint,
        "the ledger was rolled back: a verified checkpoint has " + verified + ", but " + found);
  }

  private void merge(String endpoint, Checkpoint offered, Deadline deadline) {
    if (newest == null) {
      newest = offered;
    } else if (offered.size() == newest.size()) {
      if (!offered.root().equals(newest.root())) {
        throw forked(endpoint, newest, offered);
      }
    } else if (offered.size() > newest.size()) {
      proveConsistent(newest, offered, deadline);
      newest = offered;
    } else if (!known.contains(offered)) {
      proveConsistent(offered, newest, deadline);
    }
  }

  private void proveConsistent(Checkpoint older, Checkpoint newer, Deadline deadline) {
    if (older.size() == 0) {
      return;
    }
    var request =
        GetConsistencyProofRequest.newBuilder()
            .setFromSize(older.size())
            .setToSize(newer.size())
            .build();
    var method = LedgerServiceGrpc.getGetConsistencyProofMethod();
    var response =
        readCosigned(
            newer,
            () -> cluster.read(method, request, GetConsistencyProofResponse::getHeader, deadline));
    if (!older.isPrefixOf(newer, response.message().getPathList())) {
      throw forked(response.endpoint(), older, newer);
    }
  }

  private static VerificationException forked(String endpoint, Checkpoint one, Checkpoint other) {
    return new VerificationException(
        endpoint,
        "the ledger forked, or the proof is wrong: " + one + " is not consistent with " + other);
  }

  private void lock(Deadline deadline) {
    try {
      if (!lock.tryLock(Deadlines.nanosLeft(deadline), TimeUnit.NANOSECONDS)) {
        throw new UnavailableException(
            "the deadline passed while waiting for a consistency proof", null);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new UnavailableException(
          "the thread was interrupted while waiting for a consistency proof", e);
    }
  }
}
