package muniment.client.records;

import com.google.protobuf.ByteString;
import java.util.Collection;
import java.util.List;
import java.util.OptionalLong;
import muniment.v1.RecordOuterClass;

/** A grant. Its leaf identifies the authorisation. Immutable. */
public final class AuthorisationGranted implements Body {
  private final RecordOuterClass.AuthorisationGranted message;

  AuthorisationGranted(RecordOuterClass.AuthorisationGranted message) {
    this.message = message;
  }

  /** Returns a new builder. */
  public static Builder builder() {
    return new Builder();
  }

  /** Returns the leaf of the application that is granted. */
  public OptionalLong application() {
    return message.hasApplication()
        ? OptionalLong.of(message.getApplication().getIndex())
        : OptionalLong.empty();
  }

  /** Returns the id of the provider of every data set. */
  public String grantor() {
    return message.getGrantor();
  }

  /** Returns the id of the grantee. */
  public String grantee() {
    return message.getGrantee();
  }

  /** Returns the id of a processor that acts for the grantee. */
  public String processor() {
    return message.getProcessor();
  }

  /** Returns the ids of the data sets. */
  public List<String> dataSets() {
    return List.copyOf(message.getDataSetsList());
  }

  /** Returns the codes of the covered items. */
  public List<String> items() {
    return List.copyOf(message.getItemsList());
  }

  /** Returns the codes of the covered purposes. */
  public List<String> purposes() {
    return List.copyOf(message.getPurposesList());
  }

  /** Returns the legal basis. */
  public String legalBasis() {
    return message.getLegalBasis();
  }

  /** Returns when the authorisation is in force. */
  public Interval valid() {
    return Interval.from(message.getValid());
  }

  /** Returns how many rows may be read in total, or 0 for no limit. */
  public long quotaRows() {
    return message.getQuotaRows();
  }

  /** Returns whether the grantee may pass the data on. */
  public boolean onwardAllowed() {
    return message.getOnwardAllowed();
  }

  /** Returns the salted digest of the signed document. */
  public ByteString documentDigest() {
    return message.getDocumentDigest();
  }

  @Override
  public RecordOuterClass.AuthorisationGranted toMessage() {
    return message;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof AuthorisationGranted that && message.equals(that.message);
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
    private final RecordOuterClass.AuthorisationGranted.Builder message =
        RecordOuterClass.AuthorisationGranted.newBuilder();

    private Builder() {}

    /** Sets the leaf of the application that is granted. */
    public Builder application(long leaf) {
      Convert.requireUnsigned("application", leaf);
      message.setApplication(Convert.leaf(leaf));
      return this;
    }

    /** Sets the id of the provider of every data set. Required. */
    public Builder grantor(String grantor) {
      message.setGrantor(grantor);
      return this;
    }

    /** Sets the id of the grantee. Required. */
    public Builder grantee(String grantee) {
      message.setGrantee(grantee);
      return this;
    }

    /** Sets the id of a processor that acts for the grantee. */
    public Builder processor(String processor) {
      message.setProcessor(processor);
      return this;
    }

    /** Sets the ids of the data sets. One to eight are required. */
    public Builder dataSets(Collection<String> dataSets) {
      message.clearDataSets().addAllDataSets(dataSets);
      return this;
    }

    /** Sets the codes of the covered items. None means all. */
    public Builder items(Collection<String> items) {
      message.clearItems().addAllItems(items);
      return this;
    }

    /** Sets the codes of the covered purposes. None means any. */
    public Builder purposes(Collection<String> purposes) {
      message.clearPurposes().addAllPurposes(purposes);
      return this;
    }

    /** Sets the legal basis. */
    public Builder legalBasis(String legalBasis) {
      message.setLegalBasis(legalBasis);
      return this;
    }

    /** Sets when the authorisation is in force. Required. */
    public Builder valid(Interval valid) {
      message.setValid(valid.toMessage());
      return this;
    }

    /** Sets how many rows may be read in total, or 0 for no limit. */
    public Builder quotaRows(long quotaRows) {
      Convert.requireUnsigned("quotaRows", quotaRows);
      message.setQuotaRows(quotaRows);
      return this;
    }

    /** Sets whether the grantee may pass the data on. */
    public Builder onwardAllowed(boolean onwardAllowed) {
      message.setOnwardAllowed(onwardAllowed);
      return this;
    }

    /** Sets the salted digest of the signed document. */
    public Builder documentDigest(byte[] documentDigest) {
      message.setDocumentDigest(ByteString.copyFrom(documentDigest));
      return this;
    }

    /** Returns the immutable value. */
    public AuthorisationGranted build() {
      return new AuthorisationGranted(message.build());
    }
  }
}
