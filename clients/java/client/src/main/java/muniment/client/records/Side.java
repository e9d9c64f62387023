package muniment.client.records;

/** Which end of an exchange reports it. */
public enum Side {
  // The order is that of the schema's numbers.
  /** Not stated, or a value of a later schema. */
  UNSPECIFIED,
  /** The provider of the data. */
  PROVIDER,
  /** The consumer of the data. */
  CONSUMER
}
