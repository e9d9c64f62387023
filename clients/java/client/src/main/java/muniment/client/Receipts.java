package muniment.client;

import static java.util.function.Predicate.not;
import static java.util.stream.Collectors.toUnmodifiableList;

import com.google.protobuf.ByteString;
import io.grpc.Deadline;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import muniment.client.Submission.Slot;
import muniment.v1.LedgerServiceGrpc;
import muniment.v1.Proof.GetReceiptRequest;
import muniment.v1.Proof.GetReceiptResponse;
import muniment.verifier.Checkpoint;
import muniment.verifier.Leaf;
import muniment.verifier.Receipt;

/**
 * Turns settled records into results: fetches their receipts side by side, checks that each is of
 * that very write, and passes their checkpoints to the pin together.
 */
final class Receipts {
  private final Cluster cluster;
  private final Reads reads;
  private final Pin pin;

  Receipts(Cluster cluster, Reads reads, Pin pin) {
    this.cluster = cluster;
    this.reads = reads;
    this.pin = pin;
  }

  /** Returns every record's result, or throws if one of them failed. */
  List<Submitted> results(List<Slot> slots, Confirmation confirmation, Deadline deadline) {
    List<Supplier<Submitted>> pending = prove(slots, confirmation, deadline);
    List<Submitted> results = new ArrayList<>(slots.size());
    SortedMap<Integer, MunimentException> failed = new TreeMap<>();
    for (Supplier<Submitted> result : pending) {
      try {
        results.add(result.get());
      } catch (MunimentException e) {
        if (slots.size() == 1) {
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

  /**
   * Returns a supplier for each record, which returns its result or throws its error.
   *
   * @throws VerificationException if any receipt or checkpoint is invalid
   */
  List<Supplier<Submitted>> prove(List<Slot> slots, Confirmation confirmation, Deadline deadline) {
    Proofs proofs = new Proofs(deadline);
    if (confirmation == Confirmation.RECEIPT) {
      proofs.collect(
          slots.stream().filter(slot -> slot.error == null).collect(toUnmodifiableList()));
    }
    List<Supplier<Submitted>> results = new ArrayList<>(slots.size());
    for (Slot slot : slots) {
      results.add(
          () -> {
            if (slot.error != null) {
              throw slot.error;
            }
            return confirmation == Confirmation.COMMIT ? slot.acknowledged : proofs.resultOf(slot);
          });
    }
    return results;
  }

  /** The receipts of one group of records. */
  private final class Proofs {
    private final Deadline deadline;
    private final Map<Slot, Receipt> receipts = new HashMap<>();

    /** The receipts' checkpoints, each with an endpoint that sent it. */
    private final Map<Checkpoint, String> checkpoints = new HashMap<>();

    /** Why some receipts are missing. */
    private MunimentException failure;

    Proofs(Deadline deadline) {
      this.deadline = deadline;
    }

    void collect(List<Slot> slots) {
      succeeds(() -> fetch(slots));
      if (!succeeds(() -> pin.acceptVerified(checkpoints, deadline))) {
        receipts.clear();
      }
    }

    Submitted resultOf(Slot slot) {
      Submitted claimed = slot.acknowledged;
      Receipt receipt = receipts.get(slot);
      if (receipt == null) {
        throw new ReceiptUnavailableException(claimed.leaf(), failure);
      }
      return new Submitted(
          claimed.leaf(),
          claimed.acceptedAt(),
          claimed.verdict(),
          claimed.duplicate(),
          Optional.of(receipt));
    }

    private boolean succeeds(Runnable step) {
      try {
        step.run();
        return true;
      } catch (VerificationException e) {
        throw e;
      } catch (MunimentException e) {
        failure = Objects.requireNonNullElse(failure, e);
        return false;
      }
    }

    private void fetch(List<Slot> slots) {
      List<Slot> missing = new ArrayList<>();
      List<GetReceiptRequest> requests = new ArrayList<>();
      for (Slot slot : slots) {
        if (slot.receipt.isEmpty()) {
          missing.add(slot);
          requests.add(reads.receiptRequest(slot.acknowledged.leaf()));
        } else {
          add(slot, slot.endpoint, slot.receipt);
        }
      }
      var method = LedgerServiceGrpc.getGetReceiptMethod();
      try {
        new Pipeline<>(cluster, method, requests, GetReceiptResponse::getHeader)
            .run(
                deadline,
                (sent, i) -> {
                  pin.offer(sent.message().getConsistencyList());
                  add(missing.get(i), sent.endpoint(), sent.message().getReceipt());
                });
      } catch (RefusedException e) {
        if (e.reason() != Reason.NOT_FOUND) {
          throw e;
        }
        Slot slot = missing.stream().filter(not(receipts::containsKey)).findFirst().orElseThrow();
        throw new VerificationException(
            acknowledger(slot),
            "the acknowledged leaf " + slot.acknowledged.leaf() + " does not exist");
      }
    }

    private void add(Slot slot, String endpoint, ByteString text) {
      Submitted claimed = slot.acknowledged;
      Receipt receipt = reads.verify(endpoint, claimed.leaf(), text, deadline);
      Leaf leaf = receipt.leaf();
      if (!leaf.recordDigest().equals(slot.record.digest())
          || !leaf.verdict().equals(claimed.verdict())
          || !leaf.acceptedAt().equals(claimed.acceptedAt())) {
        throw new VerificationException(
            acknowledger(slot),
            "the receipt of leaf " + leaf.index() + " is of another record, verdict or time");
      }
      receipts.put(slot, receipt);
      checkpoints.put(receipt.checkpoint(), endpoint);
    }
  }

  private static String acknowledger(Slot slot) {
    return Objects.requireNonNullElse(slot.endpoint, "the ledger");
  }
}
