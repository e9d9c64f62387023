package muniment.client.records;

import static java.util.stream.Collectors.toUnmodifiableList;

import java.util.Collection;
import java.util.List;
import muniment.v1.RecordOuterClass;

/** A data set enters the catalogue. Immutable. */
public final class CataloguePublished implements Body {
  private final RecordOuterClass.CataloguePublished message;

  CataloguePublished(RecordOuterClass.CataloguePublished message) {
    this.message = message;
  }

  /** Returns a new builder. */
  public static Builder builder() {
    return new Builder();
  }

  /** Returns the id of the data set. */
  public String dataSet() {
    return message.getDataSet();
  }

  /** Returns the id of the provider. */
  public String provider() {
    return message.getProvider();
  }

  /** Returns the title. */
  public String title() {
    return message.getTitle();
  }

  /** Returns the data items. */
  public List<DataItem> items() {
    return message.getItemsList().stream().map(DataItem::from).collect(toUnmodifiableList());
  }

  /** Returns how freely the data set is shared. */
  public ShareClass shareClass() {
    return Convert.constant(ShareClass.values(), message.getShareClassValue());
  }

  /** Returns the condition of sharing. */
  public String condition() {
    return message.getCondition();
  }

  /** Returns the ways in which the data is offered. */
  public List<SharingMode> modes() {
    return message.getModesValueList().stream()
        .map(mode -> Convert.constant(SharingMode.values(), mode))
        .collect(toUnmodifiableList());
  }

  /** Returns whether the data set holds personal data. */
  public boolean personalData() {
    return message.getPersonalData();
  }

  /** Returns the version of the entry. */
  public int version() {
    return message.getVersion();
  }

  @Override
  public RecordOuterClass.CataloguePublished toMessage() {
    return message;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof CataloguePublished that && message.equals(that.message);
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
    private final RecordOuterClass.CataloguePublished.Builder message =
        RecordOuterClass.CataloguePublished.newBuilder().setVersion(1);

    private Builder() {}

    /** Sets the id of the data set. Required. */
    public Builder dataSet(String dataSet) {
      message.setDataSet(dataSet);
      return this;
    }

    /** Sets the id of the provider. Required. */
    public Builder provider(String provider) {
      message.setProvider(provider);
      return this;
    }

    /** Sets the title. Required. */
    public Builder title(String title) {
      message.setTitle(title);
      return this;
    }

    /** Sets the data items. */
    public Builder items(Collection<DataItem> items) {
      message
          .clearItems()
          .addAllItems(items.stream().map(DataItem::toMessage).collect(toUnmodifiableList()));
      return this;
    }

    /** Sets how freely the data set is shared. Required. */
    public Builder shareClass(ShareClass shareClass) {
      message.setShareClassValue(shareClass.ordinal());
      return this;
    }

    /** Sets the condition of sharing. */
    public Builder condition(String condition) {
      message.setCondition(condition);
      return this;
    }

    /** Sets the ways in which the data is offered. */
    public Builder modes(Collection<SharingMode> modes) {
      message
          .clearModes()
          .addAllModesValue(modes.stream().map(SharingMode::ordinal).collect(toUnmodifiableList()));
      return this;
    }

    /** Sets whether the data set holds personal data. */
    public Builder personalData(boolean personalData) {
      message.setPersonalData(personalData);
      return this;
    }

    /** Sets the version of the entry. The default is 1. */
    public Builder version(int version) {
      Convert.requireUnsigned("version", version);
      message.setVersion(version);
      return this;
    }

    /** Returns the immutable value. */
    public CataloguePublished build() {
      return new CataloguePublished(message.build());
    }
  }
}
