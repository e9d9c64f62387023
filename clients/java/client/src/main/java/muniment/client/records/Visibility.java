package muniment.client.records;

/** Who besides the parties may learn the index terms of a record. */
public enum Visibility {
  // The order is that of the schema's numbers.
  /** The record is not confidential, and is indexed by all its terms. */
  UNSPECIFIED,
  /** Confidential until a later record discloses it. */
  DEFERRED,
  /** Confidential: not indexed by subject, holder or licence. */
  HIDDEN
}
