package muniment.tests;

import static java.time.temporal.ChronoUnit.DAYS;
import static java.time.temporal.ChronoUnit.MILLIS;
import static muniment.tests.Support.GATEWAY;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.UnaryOperator;
import muniment.client.Confirmation;
import muniment.client.DeniedException;
import muniment.client.LicenceCheck;
import muniment.client.LicenceStatus;
import muniment.client.MunimentClient;
import muniment.client.Permit;
import muniment.client.Submitted;
import muniment.client.records.Body;
import muniment.client.records.GeneratedBody;
import muniment.client.records.Interval;
import muniment.client.records.LedgerRecord;
import muniment.client.records.LicenceIssued;
import muniment.client.records.LicenceRevoked;
import muniment.client.records.LicenceUse;
import muniment.client.records.LicenceUsed;
import muniment.v1.Check.CheckAccessResponse;
import muniment.v1.RecordOuterClass.Corrected;
import muniment.v1.RecordOuterClass.LicenceSuspended;
import muniment.verifier.Flag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Checks of licences. {@link ProxyTest} runs them on its ledger, which saves starting one. */
abstract class LicenceChecks {
  private static final String HEFEI = "bureau:hefei";

  private final Instant start = Instant.now().truncatedTo(MILLIS).minus(365, DAYS);
  private final Instant end = start.plus(730, DAYS);

  /** Returns a client of Hefei that calls through the proxy. */
  abstract MunimentClient client();

  abstract Proxy proxy();

  @Test
  void eachStatusIsGivenAndTheUseRecorded() {
    String early = issue(licence().valid(Interval.startingAt(end)));
    String expired = issue(licence().valid(Interval.between(start, start.plusSeconds(60))));
    String suspended = issue(licence());
    suspend(suspended);
    String revoked = issue(licence());
    revoke(revoked);

    assertRecorded(LicenceStatus.VALID, shown(issue(licence())));
    assertRecorded(LicenceStatus.UNKNOWN, shown("licence:invented"));
    assertRecorded(LicenceStatus.NOT_YET_VALID, shown(early));
    assertRecorded(LicenceStatus.EXPIRED, shown(expired));
    assertRecorded(LicenceStatus.SUSPENDED, shown(suspended));
    assertRecorded(LicenceStatus.REVOKED, shown(revoked));
  }

  @Test
  void onlyAValidLicenceGetsAPermit() {
    String revoked = issue(licence());
    revoke(revoked);
    assertDeniedAndRecorded(LicenceStatus.REVOKED, shown(revoked));
    assertDeniedAndRecorded(LicenceStatus.UNKNOWN, shown("licence:invented"));

    LicenceUsed valid = shown(issue(licence())).build();
    Permit permit = client().permit(plan(valid));
    assertEquals(valid, client().get(permit.submitted().leaf()).record().orElseThrow().body());

    Submitted correction = permit.notServed("the holder left");
    Corrected corrected =
        client().get(correction.leaf()).record().orElseThrow().toMessage().getCorrected();
    assertEquals("mode", corrected.getField());
    assertEquals("LICENCE_USE_CHECKED", corrected.getValue());
  }

  @Test
  void aPermitWithoutConsentIsDeniedAndNotRecorded() {
    LedgerRecord planned = plan(shown(issue(licence().consentRequired(true))).build());
    long size = client().treeSize();

    var denial = assertThrows(DeniedException.class, () -> client().permit(planned));
    assertTrue(denial.isConsentMissing());
    assertTrue(denial.attempt().isEmpty());
    assertEquals(size, client().treeSize());
  }

  @Test
  void aLicenceIsCheckedAtAGivenTime() {
    String licence = issue(licence());

    assertStatusAt(LicenceStatus.NOT_YET_VALID, licence, start.minusMillis(1));
    assertStatusAt(LicenceStatus.VALID, licence, start);
    assertStatusAt(LicenceStatus.VALID, licence, end.minusMillis(1));
    assertStatusAt(LicenceStatus.EXPIRED, licence, end);
  }

  @Test
  void aLaterRevocationDoesNotFlagTheUse() {
    String licence = issue(licence());
    LicenceCheck checked = client().checkLicence(plan(shown(licence).build()));
    assertTrue(checked.isAllowed(), checked::toString);
    assertEquals(Optional.empty(), checked.submitted());

    revoke(licence);

    LedgerRecord dated = checked.record().orElseThrow();
    assertTrue(dated.occurredBefore().isEmpty(), "it claims an instant");
    assertEquals(List.of(), client().submit(dated, Confirmation.COMMIT).verdict().flags());
  }

  @Test
  void nothingIsRecordedWithoutConsent() {
    LicenceUsed.Builder use = shown(issue(licence().consentRequired(true)));
    LedgerRecord planned = plan(use.build());

    LicenceCheck blocking = client().checkAndRecordLicence(planned);
    LicenceCheck async = client().checkAndRecordLicenceAsync(planned).join();
    for (LicenceCheck checked : List.of(blocking, async)) {
      assertEquals(LicenceStatus.VALID, checked.status());
      assertTrue(checked.isConsentMissing());
      assertFalse(checked.isAllowed());
      assertEquals(Optional.empty(), checked.record());
      assertEquals(Optional.empty(), checked.submitted());
    }

    LedgerRecord consented = plan(use.consentDigest(new byte[32]).build());
    LicenceCheck allowed = client().checkAndRecordLicenceAsync(consented).join();
    assertTrue(allowed.isAllowed(), allowed::toString);
    assertTrue(allowed.submitted().orElseThrow().isProven());
  }

  @Test
  void theCheckCannotTellWithAStatusOfALaterRelease() {
    String valid = issue(licence());
    String revoked = issue(licence());
    revoke(revoked);
    changeChecks(response -> response.setLicenceStatusValue(99));

    assertRecorded(LicenceStatus.CANNOT_TELL, shown(valid));

    LicenceCheck flagged = assertRecorded(LicenceStatus.CANNOT_TELL, shown(revoked));
    assertEquals(List.of(Flag.L01), flagged.verdict().flags());
  }

  @Test
  void aCheckThatIsUnsettledOrHasNoStatusAsksForAnUpgrade() {
    LedgerRecord planned = plan(shown(issue(licence())).build());
    Executable check = () -> client().checkAndRecordLicence(planned);

    changeChecks(CheckAccessResponse.Builder::clearSettled);
    ProxyTest.assertAsksForUpgrade(proxy(), "did not settle", check);

    changeChecks(CheckAccessResponse.Builder::clearLicenceStatus);
    ProxyTest.assertAsksForUpgrade(proxy(), "no status", check);
  }

  private void changeChecks(UnaryOperator<CheckAccessResponse.Builder> change) {
    var edit =
        Proxy.edit(
            CheckAccessResponse.parser(), response -> change.apply(response.toBuilder()).build());
    proxy().responses.put("CheckAccess", edit);
  }

  private LicenceCheck assertRecorded(LicenceStatus status, LicenceUsed.Builder use) {
    LicenceCheck checked = client().checkAndRecordLicence(plan(use.build()));
    boolean isValid = status == LicenceStatus.VALID;
    assertEquals(status, checked.status());
    assertEquals(isValid, checked.isAllowed());

    Submitted written = checked.submitted().orElseThrow();
    assertTrue(written.isProven());
    assertEquals(checked.verdict(), written.verdict());

    LicenceUsed expected = use.mode(isValid ? LicenceUse.SHOWN : LicenceUse.CHECKED).build();
    assertEquals(expected, client().get(written.leaf()).record().orElseThrow().body());
    return checked;
  }

  private void assertDeniedAndRecorded(LicenceStatus status, LicenceUsed.Builder use) {
    var denial = assertThrows(DeniedException.class, () -> client().permit(plan(use.build())));
    assertEquals(Optional.of(status), denial.licenceStatus());

    LedgerRecord attempt = client().get(denial.attempt().orElseThrow()).record().orElseThrow();
    assertEquals(use.mode(LicenceUse.CHECKED).build(), attempt.body());
  }

  private void assertStatusAt(LicenceStatus status, String licence, Instant time) {
    // A question needs neither a mode nor an actor.
    LicenceUsed use = LicenceUsed.builder().licence(licence).issuer(HEFEI).relying(HEFEI).build();
    LedgerRecord question = LedgerRecord.builder(use).occurredAt(time).build();

    LicenceCheck checked = client().checkLicence(question);
    assertEquals(status, checked.status());
    assertEquals(status == LicenceStatus.VALID, checked.isAllowed());
    assertEquals(time, checked.judgedAt());
    assertEquals(Optional.empty(), checked.record());
  }

  private LicenceIssued.Builder licence() {
    return LicenceIssued.builder()
        .licence("licence:" + UUID.randomUUID())
        .type("lawyer")
        .issuer(HEFEI)
        .holderTag(new byte[32])
        .digest(new byte[32])
        .valid(Interval.between(start, end));
  }

  private String issue(LicenceIssued.Builder licence) {
    LicenceIssued issued = licence.build();
    decide(issued);
    return issued.licence();
  }

  private void suspend(String licence) {
    LicenceSuspended suspension =
        LicenceSuspended.newBuilder()
            .setLicence(licence)
            .setIssuer(HEFEI)
            .setPeriod(Interval.startingAt(start).toMessage())
            .build();
    decide(new GeneratedBody(suspension));
  }

  private void revoke(String licence) {
    decide(new LicenceRevoked(licence, HEFEI, start, ""));
  }

  private void decide(Body decision) {
    client().submit(plan(decision), Confirmation.COMMIT);
  }

  private static LicenceUsed.Builder shown(String licence) {
    return LicenceUsed.builder()
        .licence(licence)
        .issuer(HEFEI)
        .relying(HEFEI)
        .mode(LicenceUse.SHOWN);
  }

  private static LedgerRecord plan(Body body) {
    return LedgerRecord.builder(body).actor(GATEWAY).build();
  }
}
