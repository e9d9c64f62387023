package muniment.client.records;

/**
 * A record's place in an ordered stream of its submitter, such as an outbox table. The ledger
 * appends the same record at the same place only once, however late it is sent again.
 *
 * @param name the stream's name, unique within the bureau. With a department's certificate, it must
 *     begin with {@code department/NAME/}, where NAME is the name in that certificate
 * @param sequence the position, from 0 and without gaps
 */
public record StreamPosition(String name, long sequence) {
  /** Rejects a negative sequence. */
  public StreamPosition {
    if (sequence < 0) {
      throw new IllegalArgumentException(
          "the sequence " + sequence + " of stream " + name + " is negative");
    }
  }
}
