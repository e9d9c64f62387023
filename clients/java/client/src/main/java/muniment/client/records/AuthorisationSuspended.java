package muniment.client.records;

import java.time.Instant;
import muniment.v1.RecordOuterClass;

/**
 * An authorisation is suspended.
 *
 * @param authorisation the leaf of the grant
 * @param effective from when, but not before the ledger accepts the record
 * @param reason free text, which may be empty
 */
public record AuthorisationSuspended(long authorisation, Instant effective, String reason)
    implements Body {
  static AuthorisationSuspended from(RecordOuterClass.AuthorisationSuspended message) {
    return new AuthorisationSuspended(
        message.getAuthorisation().getIndex(),
        Instant.ofEpochMilli(message.getEffectiveMs()),
        message.getReason());
  }

  @Override
  public RecordOuterClass.AuthorisationSuspended toMessage() {
    return RecordOuterClass.AuthorisationSuspended.newBuilder()
        .setAuthorisation(Convert.leaf(authorisation))
        .setEffectiveMs(Convert.millis(effective))
        .setReason(reason)
        .build();
  }
}
