package muniment.client.records;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import muniment.client.RecordValidator;
import muniment.v1.RecordOuterClass;
import muniment.v1.RecordOuterClass.Record;

/**
 * One action, as its submitter states it. Immutable. The client adds the schema version, the ledger
 * id and the submitter.
 *
 * <pre>{@code
 * LedgerRecord record = LedgerRecord.builder(access).actor(Actor.ofSystem("system:gateway")).build();
 * }</pre>
 */
public final class LedgerRecord {
  private static final Map<Descriptor, FieldDescriptor> BODY_FIELDS =
      Record.getDescriptor().getOneofs().get(0).getFields().stream()
          .collect(Collectors.toUnmodifiableMap(FieldDescriptor::getMessageType, field -> field));

  private final Record message;

  private LedgerRecord(Record message) {
    this.message = message;
  }

  /** Returns a record of this body that occurs when it is submitted. A fact also needs an actor. */
  public static LedgerRecord of(Body body) {
    return builder(body).build();
  }

  /** Returns a builder for a record of this body. */
  public static Builder builder(Body body) {
    return new Builder(Record.newBuilder()).body(body);
  }

  /** Returns a builder that starts with this record's fields, including its time. */
  public Builder toBuilder() {
    return new Builder(message.toBuilder());
  }

  /** Wraps a generated record, which must have a body. */
  public static LedgerRecord fromMessage(Record message) {
    if (message.getBodyCase() == Record.BodyCase.BODY_NOT_SET) {
      throw new IllegalArgumentException("the record has no body");
    }
    return new LedgerRecord(message);
  }

  /** Returns the record as its generated message. */
  public Record toMessage() {
    return message;
  }

  /**
   * Makes every check of a member that needs no ledger state: required fields, limits, identifiers
   * and personal data. Call it before you commit to an action that you must record.
   *
   * <p>A valid record can still be refused or flagged for what the ledger holds. Submitting does
   * not call this method, because a newer member may allow more.
   *
   * @throws muniment.client.RefusedException with the member's reason, and the field's path as the
   *     subject of its violation
   */
  public void validate() {
    RecordValidator.validate(this);
  }

  /** Returns what happened, as the kind's own type if it has one. */
  public Body body() {
    return switch (message.getBodyCase()) {
      case CATALOGUE_PUBLISHED -> new CataloguePublished(message.getCataloguePublished());
      case CATALOGUE_WITHDRAWN -> CatalogueWithdrawn.from(message.getCatalogueWithdrawn());
      case AUTHORISATION_GRANTED -> new AuthorisationGranted(message.getAuthorisationGranted());
      case AUTHORISATION_SUSPENDED ->
          AuthorisationSuspended.from(message.getAuthorisationSuspended());
      case AUTHORISATION_RESUMED -> AuthorisationResumed.from(message.getAuthorisationResumed());
      case AUTHORISATION_REVOKED -> AuthorisationRevoked.from(message.getAuthorisationRevoked());
      case ACCESS_EXECUTED -> new AccessExecuted(message.getAccessExecuted());
      case DATA_DELIVERED -> new DataDelivered(message.getDataDelivered());
      case DELIVERY_ACKNOWLEDGED -> new DeliveryAcknowledged(message.getDeliveryAcknowledged());
      case LICENCE_ISSUED -> new LicenceIssued(message.getLicenceIssued());
      case LICENCE_USED -> new LicenceUsed(message.getLicenceUsed());
      case LICENCE_REVOKED -> LicenceRevoked.from(message.getLicenceRevoked());
      default -> {
        FieldDescriptor field =
            Record.getDescriptor().findFieldByNumber(message.getBodyCase().getNumber());
        yield new GeneratedBody((Message) message.getField(field));
      }
    };
  }

  /** Returns the id of the region where the action took place. */
  public String region() {
    return message.getRegion();
  }

  /** Returns who acted. */
  public Optional<Actor> actor() {
    return message.hasActor() ? Optional.of(new Actor(message.getActor())) : Optional.empty();
  }

  /** Returns when the action happened. For a span, this is its start. */
  public Optional<Instant> occurredAt() {
    return message.hasOccurredAt()
        ? Optional.of(Instant.ofEpochMilli(message.getOccurredAt().getFromMs()))
        : Optional.empty();
  }

  /** Returns the end of the span, if the time is not exact. */
  public Optional<Instant> occurredBefore() {
    return Convert.instantIfSet(message.getOccurredAt().getUntilMs());
  }

  /** Returns the record's place in a stream. */
  public Optional<StreamPosition> stream() {
    return message.hasStream()
        ? Optional.of(
            new StreamPosition(message.getStream().getId(), message.getStream().getSequence()))
        : Optional.empty();
  }

  /** Returns the earlier leaves that the record refers to. */
  public List<Long> references() {
    return message.getReferencesList();
  }

  /** Returns whether the record was imported from an older system. */
  public boolean historic() {
    return message.getHistoric();
  }

  /** Returns who besides the parties may learn the record's index terms. */
  public Visibility visibility() {
    return Convert.constant(Visibility.values(), message.getVisibilityValue());
  }

  /** Returns the number of the bureau that supervises a confidential record, or 0. */
  public int supervisor() {
    return message.getSupervisor();
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof LedgerRecord that && message.equals(that.message);
  }

  @Override
  public int hashCode() {
    return message.hashCode();
  }

  @Override
  public String toString() {
    return Convert.describe(message);
  }

  /** Collects the envelope's fields. */
  public static final class Builder {
    private final Record.Builder message;

    private Builder(Record.Builder message) {
      this.message = message;
    }

    /** Replaces what happened. */
    public Builder body(Body body) {
      Message generated = body.toMessage();
      FieldDescriptor field = BODY_FIELDS.get(generated.getDescriptorForType());
      if (field == null) {
        String name = generated.getDescriptorForType().getFullName();
        throw new IllegalArgumentException(
            name + " is not one of the bodies of muniment.v1.Record");
      }
      message.setField(field, generated);
      return this;
    }

    /** Sets the id of the region where the action took place, such as {@code gbt2260:340100}. */
    public Builder region(String region) {
      message.setRegion(region);
      return this;
    }

    /**
     * Sets who acted. Required for facts, such as an access; optional for decisions, such as a
     * grant.
     */
    public Builder actor(Actor actor) {
      message.setActor(actor.toMessage());
      return this;
    }

    /** Sets when the action happened. The default is the time of submission, except in a stream. */
    public Builder occurredAt(Instant time) {
      message.setOccurredAt(RecordOuterClass.Time.newBuilder().setFromMs(Convert.millis(time)));
      return this;
    }

    /** Sets a span of at most 32 days in which the action happened. The end is exclusive. */
    public Builder occurredBetween(Instant start, Instant end) {
      message.setOccurredAt(
          RecordOuterClass.Time.newBuilder()
              .setFromMs(Convert.millis(start))
              .setUntilMs(Convert.millis(end)));
      return this;
    }

    /** Places the record in a stream. It then needs a time, and the client needs a stream key. */
    public Builder stream(String name, long sequence) {
      StreamPosition position = new StreamPosition(name, sequence);
      message.setStream(
          RecordOuterClass.Stream.newBuilder()
              .setId(position.name())
              .setSequence(position.sequence()));
      return this;
    }

    /** Sets the earlier leaves that the record refers to. */
    public Builder references(Collection<Long> leaves) {
      leaves.forEach(leaf -> Convert.requireUnsigned("references", leaf));
      message.clearReferences().addAllReferences(leaves);
      return this;
    }

    /** Marks the record as imported from an older system, so that it is not flagged as late. */
    public Builder historic(boolean historic) {
      message.setHistoric(historic);
      return this;
    }

    /** Makes the record confidential, under the supervision of the bureau with this number. */
    public Builder confidential(Visibility visibility, int supervisor) {
      message.setVisibilityValue(visibility.ordinal()).setSupervisor(supervisor);
      return this;
    }

    /** Returns the immutable record. */
    public LedgerRecord build() {
      return new LedgerRecord(message.build());
    }
  }
}
