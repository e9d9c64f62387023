package muniment.client.records;

import java.time.Instant;
import muniment.v1.RecordOuterClass;

/**
 * A licence is revoked.
 *
 * @param licence the id of the licence
 * @param issuer the id of the issuer
 * @param effective from when, but not before the ledger accepts the record
 * @param reason free text, which may be empty
 */
public record LicenceRevoked(String licence, String issuer, Instant effective, String reason)
    implements Body {
  static LicenceRevoked from(RecordOuterClass.LicenceRevoked message) {
    return new LicenceRevoked(
        message.getLicence(),
        message.getIssuer(),
        Instant.ofEpochMilli(message.getEffectiveMs()),
        message.getReason());
  }

  @Override
  public RecordOuterClass.LicenceRevoked toMessage() {
    return RecordOuterClass.LicenceRevoked.newBuilder()
        .setLicence(licence)
        .setIssuer(issuer)
        .setEffectiveMs(Convert.millis(effective))
        .setReason(reason)
        .build();
  }
}
