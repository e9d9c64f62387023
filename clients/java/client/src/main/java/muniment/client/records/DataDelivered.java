package muniment.client.records;

import com.google.protobuf.ByteString;
import java.util.Optional;
import java.util.OptionalLong;
import muniment.v1.RecordOuterClass;

/** A file or extract was delivered. Immutable. */
public final class DataDelivered implements Body {
  private final RecordOuterClass.DataDelivered message;

  DataDelivered(RecordOuterClass.DataDelivered message) {
    this.message = message;
  }

  /** Returns a new builder. */
  public static Builder builder() {
    return new Builder();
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

  /** Returns the reference of the file. */
  public String fileReference() {
    return message.getFileReference();
  }

  /** Returns the period that the data covers. */
  public Optional<Interval> period() {
    return message.hasPeriod() ? Optional.of(Interval.from(message.getPeriod())) : Optional.empty();
  }

  /** Returns the number of rows. */
  public long rows() {
    return message.getRows();
  }

  /** Returns the size of the file. */
  public long bytes() {
    return message.getBytes();
  }

  /** Returns the salted digest of the file. */
  public ByteString digest() {
    return message.getDigest();
  }

  @Override
  public RecordOuterClass.DataDelivered toMessage() {
    return message;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof DataDelivered that && message.equals(that.message);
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
    private final RecordOuterClass.DataDelivered.Builder message =
        RecordOuterClass.DataDelivered.newBuilder();

    private Builder() {}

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

    /** Sets the reference of the file. */
    public Builder fileReference(String fileReference) {
      message.setFileReference(fileReference);
      return this;
    }

    /** Sets the period that the data covers. */
    public Builder period(Interval period) {
      message.setPeriod(period.toMessage());
      return this;
    }

    /** Sets the number of rows. */
    public Builder rows(long rows) {
      Convert.requireUnsigned("rows", rows);
      message.setRows(rows);
      return this;
    }

    /** Sets the size of the file. */
    public Builder bytes(long bytes) {
      Convert.requireUnsigned("bytes", bytes);
      message.setBytes(bytes);
      return this;
    }

    /** Sets the salted digest of the file. */
    public Builder digest(byte[] digest) {
      message.setDigest(ByteString.copyFrom(digest));
      return this;
    }

    /** Returns the immutable value. */
    public DataDelivered build() {
      return new DataDelivered(message.build());
    }
  }
}
