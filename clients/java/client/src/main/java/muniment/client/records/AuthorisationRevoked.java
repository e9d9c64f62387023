package muniment.client.records;

import java.time.Instant;
import muniment.v1.RecordOuterClass;

/**
 * An authorisation ends.
 *
 * @param authorisation the leaf of the grant
 * @param effective from when, but not before the ledger accepts the record
 * @param reason free text, which may be empty
 */
public record AuthorisationRevoked(long authorisation, Instant effective, String reason)
    implements Body {
  static AuthorisationRevoked from(RecordOuterClass.AuthorisationRevoked message) {
    return new AuthorisationRevoked(
        message.getAuthorisation().getIndex(),
        Instant.ofEpochMilli(message.getEffectiveMs()),
        message.getReason());
  }

  @Override
  public RecordOuterClass.AuthorisationRevoked toMessage() {
    return RecordOuterClass.AuthorisationRevoked.newBuilder()
        .setAuthorisation(Convert.leaf(authorisation))
        .setEffectiveMs(Convert.millis(effective))
        .setReason(reason)
        .build();
  }
}
