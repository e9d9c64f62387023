package muniment.client.records;

/** How data is handed over. */
public enum SharingMode {
  // The order is that of the schema's numbers.
  /** Not stated, or a value of a later schema. */
  UNSPECIFIED,
  /** Request and response. */
  INTERFACE,
  /** Files. */
  FILE,
  /** Database exchange. */
  DATABASE,
  /** Verification only: yes or no. */
  VERIFICATION
}
