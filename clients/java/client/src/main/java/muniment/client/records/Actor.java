package muniment.client.records;

import com.google.protobuf.ByteString;
import muniment.v1.RecordOuterClass;

/** Who acted: a system, and optionally a pseudonymous person. Immutable. */
public final class Actor {
  private final RecordOuterClass.Actor message;

  Actor(RecordOuterClass.Actor message) {
    this.message = message;
  }

  /** Returns a new builder. */
  public static Builder builder() {
    return new Builder();
  }

  /** Returns an actor that is only a system, such as {@code system:exchange-gateway}. */
  public static Actor ofSystem(String system) {
    return builder().system(system).build();
  }

  /** Returns the id of the system that acted. */
  public String system() {
    return message.getSystem();
  }

  /** Returns the person's pseudonymous tag of 32 bytes. */
  public ByteString tag() {
    return message.getTag();
  }

  /** Returns the SHA-256 of the certificate that was used. */
  public ByteString certificate() {
    return message.getCertificate();
  }

  /** Returns the terminal. */
  public String terminal() {
    return message.getTerminal();
  }

  /** Returns how the actor was authenticated. */
  public AuthenticationMethod authentication() {
    return Convert.constant(AuthenticationMethod.values(), message.getAuthenticationValue());
  }

  /** Returns the level of assurance, 1 to 4, or 0 if not stated. */
  public int assuranceLevel() {
    return message.getAssuranceLevel();
  }

  RecordOuterClass.Actor toMessage() {
    return message;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Actor that && message.equals(that.message);
  }

  @Override
  public int hashCode() {
    return message.hashCode();
  }

  @Override
  public String toString() {
    return Convert.describe(message);
  }

  /** Collects the fields. The ledger checks them when the record is submitted. */
  public static final class Builder {
    private final RecordOuterClass.Actor.Builder message = RecordOuterClass.Actor.newBuilder();

    private Builder() {}

    /** Sets the id of the system that acted. Required. */
    public Builder system(String system) {
      message.setSystem(system);
      return this;
    }

    /** Sets the person's pseudonymous tag of 32 bytes. */
    public Builder tag(byte[] tag) {
      message.setTag(ByteString.copyFrom(tag));
      return this;
    }

    /** Sets the SHA-256 of the certificate that was used. */
    public Builder certificate(byte[] certificate) {
      message.setCertificate(ByteString.copyFrom(certificate));
      return this;
    }

    /** Sets the terminal. */
    public Builder terminal(String terminal) {
      message.setTerminal(terminal);
      return this;
    }

    /** Sets how the actor was authenticated. */
    public Builder authentication(AuthenticationMethod authentication) {
      message.setAuthenticationValue(authentication.ordinal());
      return this;
    }

    /** Sets the level of assurance, 1 to 4, or 0 if not stated. */
    public Builder assuranceLevel(int assuranceLevel) {
      Convert.requireUnsigned("assuranceLevel", assuranceLevel);
      message.setAssuranceLevel(assuranceLevel);
      return this;
    }

    /** Returns the immutable value. */
    public Actor build() {
      return new Actor(message.build());
    }
  }
}
