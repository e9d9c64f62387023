package muniment.client.records;

/** How freely a data set is shared. */
public enum ShareClass {
  // The order is that of the schema's numbers.
  /** Not stated, or a value of a later schema. */
  UNSPECIFIED,
  /** Shared without condition. */
  UNCONDITIONAL,
  /** Shared under a condition. */
  CONDITIONAL,
  /** Not shared. */
  NOT_SHARED
}
