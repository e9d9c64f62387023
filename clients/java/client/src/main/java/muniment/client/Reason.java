package muniment.client;

import java.util.stream.Stream;

/** Why a member refused a call. {@code docs/reference/errors.md} gives the remedy for each. */
public enum Reason {
  /** The node is not the leader. */
  NOT_LEADER(Retry.LATER, false),
  /** Too few members responded or cosigned in time. */
  NO_QUORUM(Retry.LATER, false),
  /** The result of the write was lost. */
  OUTCOME_UNKNOWN(Retry.LATER, true),
  /** The write has no valid request id. */
  REQUEST_ID_REQUIRED(Retry.NO, false),
  /**
   * The request id or stream position has other content. If the metadata has {@code leaf_index},
   * the record was appended there and flagged.
   */
  REQUEST_ID_REUSED(Retry.NO, false),
  /** A record, a field or a batch exceeds its limit. */
  RECORD_TOO_LARGE(Retry.NO, false),
  /** A free-text field appears to contain personal data. */
  PERSONAL_DATA(Retry.NO, false),
  /** The submitter is not a bureau of this ledger, or is suspended. */
  UNKNOWN_BUREAU(Retry.NO, false),
  /** The admission key is not bound, has expired or is revoked. */
  BAD_SIGNATURE(Retry.NO, false),
  /** The record is not canonically encoded. */
  NOT_CANONICAL(Retry.NO, false),
  /** The request id or the signature is more than two minutes old. */
  EXPIRED(Retry.NO, false),
  /** The client's clock is wrong. */
  CLIENT_CLOCK(Retry.NO, false),
  /** The node's clock is wrong. */
  CLOCK_UNSYNCED(Retry.ELSEWHERE, false),
  /** The node has lost durable state. */
  DISK_ROLLED_BACK(Retry.ELSEWHERE, false),
  /** The node does not support the rules in force. */
  RULES_VERSION(Retry.ELSEWHERE, false),
  /** The bureau exceeded its rate limit. */
  RATE_LIMITED(Retry.LATER, false),
  /** The cluster or the node is over capacity. */
  OVERLOADED(Retry.LATER, false),
  /** A disk that the write needs is full. */
  STORAGE_FULL(Retry.LATER, false),
  /** The node is recovering, shutting down or halted. */
  HALTED(Retry.ELSEWHERE, false),
  /** The member is too far behind for this call. */
  MEMBER_NOT_CAUGHT_UP(Retry.ELSEWHERE, false),
  /** The change would leave the cluster without a safe quorum. */
  UNSAFE_MEMBERSHIP_CHANGE(Retry.NO, false),
  /** The record belongs to another ledger. */
  LEDGER_ID_MISMATCH(Retry.NO, false),
  /** The leaf or size is beyond the end of the tree. */
  RESUME_POINT_UNAVAILABLE(Retry.NO, false),
  /** The member is another bureau's, and the client has no admission key. */
  ATTRIBUTION_REQUIRED(Retry.NO, false),
  /** A field violates the schema's constraints. */
  INVALID_RECORD(Retry.NO, false),
  /** An id is invalid for its scheme. */
  INVALID_IDENTIFIER(Retry.NO, false),
  /** The ledger's state does not allow the decision. */
  DECISION_REFUSED(Retry.NO, false),
  /** The caller's role does not allow the call. */
  NOT_PERMITTED(Retry.NO, false),
  /** The object does not exist. */
  NOT_FOUND(Retry.NO, false),
  /** A request field outside the record is invalid. */
  INVALID_REQUEST(Retry.NO, false),
  /** The call had no valid certificate. */
  UNAUTHENTICATED(Retry.NO, false),
  /** The client did not read a stream's results in time. */
  SLOW_READER(Retry.LATER, true),
  /** The member's copy of the data is damaged. */
  DAMAGED(Retry.ELSEWHERE, true),
  /** The node has a bug. */
  INTERNAL(Retry.ELSEWHERE, true),
  /** The object of a conditional decision has changed, or a permit's record was not allowed. */
  CONDITION_FAILED(Retry.NO, false),
  /** The node has deleted a report that the call could return, because it has expired. */
  PRUNED(Retry.NO, false),
  /** A reason that is newer than this library. */
  UNKNOWN(Retry.NO, true);

  /** Where the identical call may be sent again. */
  enum Retry {
    NO,
    LATER,
    ELSEWHERE
  }

  final Retry retry;
  final boolean mayHaveWritten;

  Reason(Retry retry, boolean mayHaveWritten) {
    this.retry = retry;
    this.mayHaveWritten = mayHaveWritten;
  }

  static Reason named(String name) {
    return Stream.of(values())
        .filter(reason -> reason.name().equals(name))
        .findFirst()
        .orElse(UNKNOWN);
  }

  /** Returns whether the member may be cut off from a majority that the client can reach. */
  boolean isAboutQuorum() {
    return switch (this) {
      case NO_QUORUM, NOT_LEADER, OUTCOME_UNKNOWN, MEMBER_NOT_CAUGHT_UP -> true;
      default -> false;
    };
  }

  /** Returns whether a new request id, based on the ledger's time, is the remedy. */
  boolean isAboutTime() {
    return this == EXPIRED || this == CLIENT_CLOCK;
  }

  /**
   * Returns whether the record itself is refused, so that an earlier try cannot have written it
   * either.
   */
  boolean isAboutRecord() {
    return switch (this) {
      case RECORD_TOO_LARGE,
          PERSONAL_DATA,
          NOT_CANONICAL,
          LEDGER_ID_MISMATCH,
          INVALID_RECORD,
          INVALID_IDENTIFIER,
          DECISION_REFUSED,
          CONDITION_FAILED ->
          true;
      default -> false;
    };
  }
}
