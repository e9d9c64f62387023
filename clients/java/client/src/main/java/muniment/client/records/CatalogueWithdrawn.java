package muniment.client.records;

import muniment.v1.RecordOuterClass;

/**
 * A data set leaves the catalogue.
 *
 * @param dataSet the id of the data set
 * @param reason free text, which may be empty
 */
public record CatalogueWithdrawn(String dataSet, String reason) implements Body {
  static CatalogueWithdrawn from(RecordOuterClass.CatalogueWithdrawn message) {
    return new CatalogueWithdrawn(message.getDataSet(), message.getReason());
  }

  @Override
  public RecordOuterClass.CatalogueWithdrawn toMessage() {
    return RecordOuterClass.CatalogueWithdrawn.newBuilder()
        .setDataSet(dataSet)
        .setReason(reason)
        .build();
  }
}
