package muniment.client;

import com.google.protobuf.Any;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.rpc.BadRequest;
import com.google.rpc.ErrorInfo;
import com.google.rpc.PreconditionFailure;
import com.google.rpc.QuotaFailure;
import com.google.rpc.RetryInfo;
import java.io.Serializable;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;

/**
 * The ledger refused the call. Nothing was written, except as {@link Reason#REQUEST_ID_REUSED}
 * describes.
 */
public final class RefusedException extends MunimentException {
  private static final long serialVersionUID = 2;

  private final Reason reason;
  private final TreeMap<String, String> metadata;
  private final Violation[] violations;
  private final Duration retryDelay;

  /**
   * One thing that is wrong with a request.
   *
   * @param subject the field's path, or what else the violation is about
   * @param description what is wrong
   */
  public record Violation(String subject, String description) implements Serializable {}

  private RefusedException(
      String message,
      Reason reason,
      Map<String, String> metadata,
      List<Violation> violations,
      Duration delay) {
    super(message, null);
    this.reason = reason;
    this.metadata = new TreeMap<>(metadata);
    this.violations = violations.toArray(Violation[]::new);
    this.retryDelay = delay;
  }

  /** Creates a refusal without details. */
  public RefusedException(Reason reason, String problem) {
    this(reason, problem, Map.of(), List.of());
  }

  /** Creates a refusal with its metadata and violations. */
  public RefusedException(
      Reason reason, String problem, Map<String, String> metadata, List<Violation> violations) {
    this(reason + ": " + problem, reason, metadata, violations, Duration.ZERO);
  }

  /**
   * Reads a member's refusal. A status without Muniment's {@code ErrorInfo} did not come from a
   * member.
   */
  static Optional<RefusedException> from(String endpoint, com.google.rpc.Status status) {
    ErrorInfo info = ErrorInfo.getDefaultInstance();
    List<Violation> found = new ArrayList<>();
    Duration delay = Duration.ZERO;
    try {
      for (Any detail : status.getDetailsList()) {
        if (detail.is(ErrorInfo.class)) {
          info = detail.unpack(ErrorInfo.class);
        } else if (detail.is(RetryInfo.class)) {
          var asked = detail.unpack(RetryInfo.class).getRetryDelay();
          delay = Duration.ofSeconds(Math.min(asked.getSeconds(), 60), asked.getNanos());
        } else if (detail.is(BadRequest.class)) {
          detail
              .unpack(BadRequest.class)
              .getFieldViolationsList()
              .forEach(each -> found.add(new Violation(each.getField(), each.getDescription())));
        } else if (detail.is(PreconditionFailure.class)) {
          detail
              .unpack(PreconditionFailure.class)
              .getViolationsList()
              .forEach(each -> found.add(new Violation(each.getSubject(), each.getDescription())));
        } else if (detail.is(QuotaFailure.class)) {
          detail
              .unpack(QuotaFailure.class)
              .getViolationsList()
              .forEach(each -> found.add(new Violation(each.getSubject(), each.getDescription())));
        }
      }
    } catch (InvalidProtocolBufferException e) {
      throw new VerificationException(endpoint, e);
    }
    if (!info.getDomain().equals("muniment")) {
      return Optional.empty();
    }
    String message = info.getReason() + " from " + endpoint + ": " + status.getMessage();
    return Optional.of(
        new RefusedException(
            message, Reason.named(info.getReason()), info.getMetadataMap(), found, delay));
  }

  /** Returns why the call was refused. */
  public Reason reason() {
    return reason;
  }

  /** Returns the metadata that {@code docs/reference/errors.md} lists. */
  public Map<String, String> metadata() {
    return Collections.unmodifiableMap(metadata);
  }

  /** Returns up to eight violations, such as the fields that are invalid. */
  public List<Violation> violations() {
    return List.of(violations);
  }

  Duration retryDelay() {
    return retryDelay;
  }

  OptionalLong number(String key) {
    try {
      return OptionalLong.of(Long.parseLong(metadata.get(key)));
    } catch (NumberFormatException e) {
      return OptionalLong.empty();
    }
  }
}
