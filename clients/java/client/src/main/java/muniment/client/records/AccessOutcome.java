package muniment.client.records;

/** How an access ended. */
public enum AccessOutcome {
  // The order is that of the schema's numbers.
  /** Not stated, or a value of a later schema. */
  UNSPECIFIED,
  /** Data was returned, or the question was answered. */
  SUCCEEDED,
  /** The provider refused. */
  REFUSED,
  /** It failed for a technical reason. */
  FAILED
}
