package muniment.client;

import static java.util.stream.Collectors.toUnmodifiableList;

import com.google.protobuf.ByteString;
import java.util.List;

/**
 * The records of one request id, and what is known about each. It outlives a call, so that it can
 * be resumed.
 */
final class Submission {
  /** One record. It is settled once it has an acknowledgement or an error. */
  static final class Slot {
    final Prepared record;

    /** The member that responded last. */
    String endpoint;

    Submitted acknowledged;

    /** The receipt that came with the acknowledgement, unverified. */
    ByteString receipt = ByteString.EMPTY;

    MunimentException error;

    /** The ledger took the record for an old duplicate without comparing it. */
    boolean needsLookUp;

    Slot(Prepared record) {
      this.record = record;
    }

    boolean isSettled() {
      return acknowledged != null || error != null;
    }
  }

  final List<Slot> slots;
  ByteString requestId;

  /** Null if there is none. */
  private final Condition condition;

  /** The records that are sent under the current request id. */
  List<Slot> sent;

  /** Whether a try without a response may have written them. */
  boolean mayBeWritten;

  Submission(ByteString requestId, List<Prepared> records) {
    this(requestId, records, null);
  }

  Submission(ByteString requestId, List<Prepared> records, Condition condition) {
    this.condition = condition;
    setRequestId(requestId);
    slots = records.stream().map(Slot::new).collect(toUnmodifiableList());
    sent = slots;
  }

  /** Takes a new UUIDv7, and states the condition in it. */
  void setRequestId(ByteString plain) {
    requestId = condition == null ? plain : condition.stateIn(plain);
  }

  List<Slot> unsettled() {
    return slots.stream().filter(slot -> !slot.isSettled()).collect(toUnmodifiableList());
  }
}
