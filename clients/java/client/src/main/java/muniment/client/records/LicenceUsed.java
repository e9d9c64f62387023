package muniment.client.records;

import com.google.protobuf.ByteString;
import java.util.OptionalLong;
import muniment.v1.RecordOuterClass;

/** A bureau relied on a licence. Immutable. */
public final class LicenceUsed implements Body {
  private final RecordOuterClass.LicenceUsed message;

  LicenceUsed(RecordOuterClass.LicenceUsed message) {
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

  /** Returns the id of the issuer. */
  public String issuer() {
    return message.getIssuer();
  }

  /** Returns the id of the relying bureau. */
  public String relying() {
    return message.getRelying();
  }

  /** Returns the holder's pseudonymous tag of 32 bytes. */
  public ByteString holderTag() {
    return message.getHolderTag();
  }

  /** Returns the code of the matter that the licence served. */
  public String matter() {
    return message.getMatter();
  }

  /** Returns how the licence was used. */
  public LicenceUse mode() {
    return Convert.constant(LicenceUse.values(), message.getModeValue());
  }

  /** Returns the salted digest of the holder's consent. */
  public ByteString consentDigest() {
    return message.getConsentDigest();
  }

  /** Returns the leaf of a grant that is relied on. */
  public OptionalLong authorisation() {
    return message.hasAuthorisation()
        ? OptionalLong.of(message.getAuthorisation().getIndex())
        : OptionalLong.empty();
  }

  @Override
  public RecordOuterClass.LicenceUsed toMessage() {
    return message;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof LicenceUsed that && message.equals(that.message);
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
    private final RecordOuterClass.LicenceUsed.Builder message =
        RecordOuterClass.LicenceUsed.newBuilder();

    private Builder() {}

    /** Sets the id of the licence. Required. */
    public Builder licence(String licence) {
      message.setLicence(licence);
      return this;
    }

    /** Sets the id of the issuer. Required. */
    public Builder issuer(String issuer) {
      message.setIssuer(issuer);
      return this;
    }

    /** Sets the id of the relying bureau. Required. */
    public Builder relying(String relying) {
      message.setRelying(relying);
      return this;
    }

    /** Sets the holder's pseudonymous tag of 32 bytes. */
    public Builder holderTag(byte[] holderTag) {
      message.setHolderTag(ByteString.copyFrom(holderTag));
      return this;
    }

    /** Sets the code of the matter that the licence served. */
    public Builder matter(String matter) {
      message.setMatter(matter);
      return this;
    }

    /** Sets how the licence was used. Required. */
    public Builder mode(LicenceUse mode) {
      message.setModeValue(mode.ordinal());
      return this;
    }

    /** Sets the salted digest of the holder's consent. */
    public Builder consentDigest(byte[] consentDigest) {
      message.setConsentDigest(ByteString.copyFrom(consentDigest));
      return this;
    }

    /** Sets the leaf of a grant that is relied on. */
    public Builder authorisation(long leaf) {
      Convert.requireUnsigned("authorisation", leaf);
      message.setAuthorisation(Convert.leaf(leaf));
      return this;
    }

    /** Returns the immutable value. */
    public LicenceUsed build() {
      return new LicenceUsed(message.build());
    }
  }
}
