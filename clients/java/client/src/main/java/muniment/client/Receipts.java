package muniment.client;

import io.grpc.Deadline;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import muniment.client.Submission.Slot;
import muniment.verifier.Leaf;
import muniment.verifier.Receipt;

/**
 * Turns settled records into results: fetches each receipt, and checks that it is of that very
 * write.
 */
final class Receipts {
  private final Reads reads;

  /** Bounds the number of concurrent {@code GetReceipt} calls. */
  private final Executor pool;

  Receipts(Reads reads, Executor pool) {
    this.reads = reads;
    this.pool = pool;
  }

  /** Returns every record's result, or throws if one of them failed. */
  List<Submitted> results(List<Slot> slots, Confirmation confirmation, Deadline deadline) {
    List<Supplier<Submitted>> pending = start(slots, confirmation, deadline);
    List<Submitted> results = new ArrayList<>(slots.size());
    SortedMap<Integer, MunimentException> failed = new TreeMap<>();
    for (Supplier<Submitted> result : pending) {
      try {
        results.add(result.get());
      } catch (MunimentException e) {
        if (slots.size() == 1 || e instanceof VerificationException) {
          throw e;
        }
        failed.put(results.size(), e);
        results.add(null);
      }
    }
    if (failed.isEmpty()) {
      return Collections.unmodifiableList(results);
    }
    SortedMap<Integer, Submitted> written = new TreeMap<>();
    IntStream.range(0, results.size())
        .filter(i -> !failed.containsKey(i))
        .forEach(i -> written.put(i, results.get(i)));
    throw new PartialBatchException(written, failed);
  }

  /** Starts fetching receipts. Each supplier waits for one record's result, or throws its error. */
  List<Supplier<Submitted>> start(List<Slot> slots, Confirmation confirmation, Deadline deadline) {
    List<Supplier<Submitted>> pending = new ArrayList<>(slots.size());
    for (Slot slot : slots) {
      if (slot.error != null) {
        pending.add(
            () -> {
              throw slot.error;
            });
      } else if (confirmation == Confirmation.COMMIT) {
        pending.add(() -> slot.acknowledged);
      } else if (slots.size() == 1) {
        pending.add(() -> prove(slot, deadline));
      } else {
        FutureTask<Submitted> task = new FutureTask<>(() -> prove(slot, deadline));
        pool.execute(task);
        pending.add(() -> await(task, slot, deadline));
      }
    }
    return pending;
  }

  private Submitted prove(Slot slot, Deadline deadline) {
    Submitted claimed = slot.acknowledged;
    String endpoint = Objects.requireNonNullElse(slot.endpoint, "the ledger");
    Receipt receipt;
    try {
      receipt =
          slot.receipt.isEmpty()
              ? reads.receipt(claimed.leaf(), deadline)
              : reads.verify(endpoint, claimed.leaf(), slot.receipt, deadline);
    } catch (VerificationException e) {
      throw e;
    } catch (MunimentException e) {
      if (e instanceof RefusedException refusal && refusal.reason() == Reason.NOT_FOUND) {
        throw new VerificationException(
            endpoint, "the acknowledged leaf " + claimed.leaf() + " does not exist");
      }
      throw new ReceiptUnavailableException(claimed.leaf(), e);
    }
    Leaf leaf = receipt.leaf();
    if (!leaf.recordDigest().equals(slot.record.digest())
        || !leaf.verdict().equals(claimed.verdict())
        || !leaf.acceptedAt().equals(claimed.acceptedAt())) {
      throw new VerificationException(
          endpoint,
          "the receipt of leaf " + leaf.index() + " is of another record, verdict or time");
    }
    return new Submitted(
        leaf.index(), leaf.acceptedAt(), leaf.verdict(), claimed.duplicate(), Optional.of(receipt));
  }

  private static Submitted await(Future<Submitted> task, Slot slot, Deadline deadline) {
    try {
      return task.get(Deadlines.nanosLeft(deadline), TimeUnit.NANOSECONDS);
    } catch (ExecutionException e) {
      throw e.getCause() instanceof RuntimeException cause
          ? cause
          : new CompletionException(e.getCause());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw unavailable(slot, "the thread was interrupted");
    } catch (TimeoutException e) {
      throw unavailable(slot, "the deadline passed");
    }
  }

  private static ReceiptUnavailableException unavailable(Slot slot, String why) {
    return new ReceiptUnavailableException(
        slot.acknowledged.leaf(), new UnavailableException(why, null));
  }
}
