package muniment.client.records;

/** How a licence was used. */
public enum LicenceUse {
  // The order is that of the schema's numbers.
  /** Not stated, or a value of a later schema. */
  UNSPECIFIED,
  /** Its holder showed it. */
  SHOWN,
  /** The relying bureau fetched it. */
  FETCHED,
  /** Only its validity was checked. */
  CHECKED
}
