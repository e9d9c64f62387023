package muniment.client.records;

import static java.util.stream.Collectors.toUnmodifiableList;

import com.google.protobuf.ByteString;
import java.util.Collection;
import java.util.List;
import java.util.OptionalLong;
import muniment.v1.RecordOuterClass;

/** Data was requested, and the request was answered. Immutable. */
public final class AccessExecuted implements Body {
  private final RecordOuterClass.AccessExecuted message;

  AccessExecuted(RecordOuterClass.AccessExecuted message) {
    this.message = message;
  }

  /** Returns a new builder. */
  public static Builder builder() {
    return new Builder();
  }

  /** Returns which end reports. */
  public Side side() {
    return Convert.constant(Side.values(), message.getSideValue());
  }

  /** Returns the exchange id that both ends know. */
  public String exchange() {
    return message.getExchange();
  }

  /** Returns the leaf of the grant that is relied on. */
  public OptionalLong authorisation() {
    return message.hasAuthorisation()
        ? OptionalLong.of(message.getAuthorisation().getIndex())
        : OptionalLong.empty();
  }

  /** Returns the id of the provider. */
  public String provider() {
    return message.getProvider();
  }

  /** Returns the id of the consumer. */
  public String consumer() {
    return message.getConsumer();
  }

  /** Returns the id of the data set. */
  public String dataSet() {
    return message.getDataSet();
  }

  /** Returns the codes of the items that were read. */
  public List<String> items() {
    return List.copyOf(message.getItemsList());
  }

  /** Returns the code of the purpose. */
  public String purpose() {
    return message.getPurpose();
  }

  /** Returns the code of the matter that the access served. */
  public String matter() {
    return message.getMatter();
  }

  /** Returns the case's pseudonymous tag of 32 bytes. */
  public ByteString caseTag() {
    return message.getCaseTag();
  }

  /** Returns how the access ended. */
  public AccessOutcome outcome() {
    return Convert.constant(AccessOutcome.values(), message.getOutcomeValue());
  }

  /** Returns the number of rows returned. */
  public long rows() {
    return message.getRows();
  }

  /** Returns the number of persons concerned. */
  public long subjects() {
    return message.getSubjects();
  }

  /** Returns the pseudonymous tags of up to eight persons. */
  public List<ByteString> subjectTags() {
    return message.getSubjectTagsList();
  }

  /** Returns the root of the set of tags, for more than eight persons. */
  public ByteString subjectSet() {
    return message.getSubjectSet();
  }

  /** Returns the salted digest of the request. */
  public ByteString requestDigest() {
    return message.getRequestDigest();
  }

  /** Returns the salted digest of the response. */
  public ByteString responseDigest() {
    return message.getResponseDigest();
  }

  /** Returns the size of the request. */
  public long requestBytes() {
    return message.getRequestBytes();
  }

  /** Returns the size of the response. */
  public long responseBytes() {
    return message.getResponseBytes();
  }

  @Override
  public RecordOuterClass.AccessExecuted toMessage() {
    return message;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof AccessExecuted that && message.equals(that.message);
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
    private final RecordOuterClass.AccessExecuted.Builder message =
        RecordOuterClass.AccessExecuted.newBuilder();

    private Builder() {}

    /** Sets which end reports. Required. */
    public Builder side(Side side) {
      message.setSideValue(side.ordinal());
      return this;
    }

    /** Sets the exchange id that both ends know. Required. */
    public Builder exchange(String exchange) {
      message.setExchange(exchange);
      return this;
    }

    /** Sets the leaf of the grant that is relied on. Without one, the record is flagged A01. */
    public Builder authorisation(long leaf) {
      Convert.requireUnsigned("authorisation", leaf);
      message.setAuthorisation(Convert.leaf(leaf));
      return this;
    }

    /** Sets the id of the provider. Required. */
    public Builder provider(String provider) {
      message.setProvider(provider);
      return this;
    }

    /** Sets the id of the consumer. Required. */
    public Builder consumer(String consumer) {
      message.setConsumer(consumer);
      return this;
    }

    /** Sets the id of the data set. Required. */
    public Builder dataSet(String dataSet) {
      message.setDataSet(dataSet);
      return this;
    }

    /** Sets the codes of the items that were read. */
    public Builder items(Collection<String> items) {
      message.clearItems().addAllItems(items);
      return this;
    }

    /** Sets the code of the purpose. */
    public Builder purpose(String purpose) {
      message.setPurpose(purpose);
      return this;
    }

    /** Sets the code of the matter that the access served. */
    public Builder matter(String matter) {
      message.setMatter(matter);
      return this;
    }

    /** Sets the case's pseudonymous tag of 32 bytes. */
    public Builder caseTag(byte[] caseTag) {
      message.setCaseTag(ByteString.copyFrom(caseTag));
      return this;
    }

    /** Sets how the access ended. */
    public Builder outcome(AccessOutcome outcome) {
      message.setOutcomeValue(outcome.ordinal());
      return this;
    }

    /** Sets the number of rows returned. */
    public Builder rows(long rows) {
      Convert.requireUnsigned("rows", rows);
      message.setRows(rows);
      return this;
    }

    /** Sets the number of persons concerned. */
    public Builder subjects(long subjects) {
      Convert.requireUnsigned("subjects", subjects);
      message.setSubjects(subjects);
      return this;
    }

    /** Sets the tags of up to eight persons, from {@link muniment.client.TagKeys#tag}. */
    public Builder subjectTags(Collection<byte[]> subjectTags) {
      message
          .clearSubjectTags()
          .addAllSubjectTags(
              subjectTags.stream().map(ByteString::copyFrom).collect(toUnmodifiableList()));
      return this;
    }

    /** Sets the root of the set of tags, for more than eight persons. */
    public Builder subjectSet(byte[] subjectSet) {
      message.setSubjectSet(ByteString.copyFrom(subjectSet));
      return this;
    }

    /** Sets the salted digest of the request. */
    public Builder requestDigest(byte[] requestDigest) {
      message.setRequestDigest(ByteString.copyFrom(requestDigest));
      return this;
    }

    /** Sets the salted digest of the response. */
    public Builder responseDigest(byte[] responseDigest) {
      message.setResponseDigest(ByteString.copyFrom(responseDigest));
      return this;
    }

    /** Sets the size of the request. */
    public Builder requestBytes(long requestBytes) {
      Convert.requireUnsigned("requestBytes", requestBytes);
      message.setRequestBytes(requestBytes);
      return this;
    }

    /** Sets the size of the response. */
    public Builder responseBytes(long responseBytes) {
      Convert.requireUnsigned("responseBytes", responseBytes);
      message.setResponseBytes(responseBytes);
      return this;
    }

    /** Returns the immutable value. */
    public AccessExecuted build() {
      return new AccessExecuted(message.build());
    }
  }
}
