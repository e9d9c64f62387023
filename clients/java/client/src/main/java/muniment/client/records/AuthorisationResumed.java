package muniment.client.records;

import java.time.Instant;
import muniment.v1.RecordOuterClass;

/**
 * A suspended authorisation is in force again.
 *
 * @param authorisation the leaf of the grant
 * @param effective from when, but not before the ledger accepts the record
 * @param reason free text, which may be empty
 */
public record AuthorisationResumed(long authorisation, Instant effective, String reason)
    implements Body {
  static AuthorisationResumed from(RecordOuterClass.AuthorisationResumed message) {
    return new AuthorisationResumed(
        message.getAuthorisation().getIndex(),
        Instant.ofEpochMilli(message.getEffectiveMs()),
        message.getReason());
  }

  @Override
  public RecordOuterClass.AuthorisationResumed toMessage() {
    return RecordOuterClass.AuthorisationResumed.newBuilder()
        .setAuthorisation(Convert.leaf(authorisation))
        .setEffectiveMs(Convert.millis(effective))
        .setReason(reason)
        .build();
  }
}
