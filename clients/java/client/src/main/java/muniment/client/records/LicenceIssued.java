package muniment.client.records;

import com.google.protobuf.ByteString;
import muniment.v1.RecordOuterClass;

/** A licence was issued. Immutable. */
public final class LicenceIssued implements Body {
  private final RecordOuterClass.LicenceIssued message;

  LicenceIssued(RecordOuterClass.LicenceIssued message) {
    this.message = message;
  }

  /** Returns a new builder. */
  public static Builder builder() {
    return new Builder();
  }

  /** Returns the id of the licence. */
  public String licence() {
    return message.getLicence();
  }

  /** Returns the code of the licence type. */
  public String type() {
    return message.getType();
  }

  /** Returns the id of the issuer. */
  public String issuer() {
    return message.getIssuer();
  }

  /** Returns the holder's pseudonymous tag of 32 bytes. */
  public ByteString holderTag() {
    return message.getHolderTag();
  }

  /** Returns when the licence is valid. */
  public Interval valid() {
    return Interval.from(message.getValid());
  }

  /** Returns the salted digest of the document. */
  public ByteString digest() {
    return message.getDigest();
  }

  /** Returns whether each use needs the holder's consent. */
  public boolean consentRequired() {
    return message.getConsentRequired();
  }

  @Override
  public RecordOuterClass.LicenceIssued toMessage() {
    return message;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof LicenceIssued that && message.equals(that.message);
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
    private final RecordOuterClass.LicenceIssued.Builder message =
        RecordOuterClass.LicenceIssued.newBuilder();

    private Builder() {}

    /** Sets the id of the licence. Required. */
    public Builder licence(String licence) {
      message.setLicence(licence);
      return this;
    }

    /** Sets the code of the licence type. Required. */
    public Builder type(String type) {
      message.setType(type);
      return this;
    }

    /** Sets the id of the issuer. Required. */
    public Builder issuer(String issuer) {
      message.setIssuer(issuer);
      return this;
    }

    /** Sets the holder's pseudonymous tag of 32 bytes. Required. */
    public Builder holderTag(byte[] holderTag) {
      message.setHolderTag(ByteString.copyFrom(holderTag));
      return this;
    }

    /** Sets when the licence is valid. Required. */
    public Builder valid(Interval valid) {
      message.setValid(valid.toMessage());
      return this;
    }

    /** Sets the salted digest of the document. Required. */
    public Builder digest(byte[] digest) {
      message.setDigest(ByteString.copyFrom(digest));
      return this;
    }

    /** Sets whether each use needs the holder's consent. */
    public Builder consentRequired(boolean consentRequired) {
      message.setConsentRequired(consentRequired);
      return this;
    }

    /** Returns the immutable value. */
    public LicenceIssued build() {
      return new LicenceIssued(message.build());
    }
  }
}
