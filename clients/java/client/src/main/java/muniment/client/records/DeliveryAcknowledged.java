package muniment.client.records;

import com.google.protobuf.ByteString;
import muniment.v1.RecordOuterClass;

/** The recipient confirms what arrived. Immutable. */
public final class DeliveryAcknowledged implements Body {
  private final RecordOuterClass.DeliveryAcknowledged message;

  DeliveryAcknowledged(RecordOuterClass.DeliveryAcknowledged message) {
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

  /** Returns the id of the provider. */
  public String provider() {
    return message.getProvider();
  }

  /** Returns the id of the consumer. */
  public String consumer() {
    return message.getConsumer();
  }

  /** Returns the number of rows received. */
  public long rows() {
    return message.getRows();
  }

  /** Returns the number of bytes received. */
  public long bytes() {
    return message.getBytes();
  }

  /** Returns the digest of the received file. */
  public ByteString digest() {
    return message.getDigest();
  }

  @Override
  public RecordOuterClass.DeliveryAcknowledged toMessage() {
    return message;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof DeliveryAcknowledged that && message.equals(that.message);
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
    private final RecordOuterClass.DeliveryAcknowledged.Builder message =
        RecordOuterClass.DeliveryAcknowledged.newBuilder();

    private Builder() {}

    /** Sets the exchange id that both ends know. Required. */
    public Builder exchange(String exchange) {
      message.setExchange(exchange);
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

    /** Sets the number of rows received. */
    public Builder rows(long rows) {
      Convert.requireUnsigned("rows", rows);
      message.setRows(rows);
      return this;
    }

    /** Sets the number of bytes received. */
    public Builder bytes(long bytes) {
      Convert.requireUnsigned("bytes", bytes);
      message.setBytes(bytes);
      return this;
    }

    /** Sets the digest of the received file. Required. */
    public Builder digest(byte[] digest) {
      message.setDigest(ByteString.copyFrom(digest));
      return this;
    }

    /** Returns the immutable value. */
    public DeliveryAcknowledged build() {
      return new DeliveryAcknowledged(message.build());
    }
  }
}
