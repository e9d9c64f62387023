package muniment.tests;

import static muniment.tests.Support.GATEWAY;
import static muniment.tests.Support.accessBody;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Instant;
import java.util.List;
import java.util.OptionalLong;
import java.util.UUID;
import muniment.client.CheckedAccess;
import muniment.client.Confirmation;
import muniment.client.FoundAuthorisation;
import muniment.client.MunimentClient;
import muniment.client.records.AccessExecuted;
import muniment.client.records.AuthorisationGranted;
import muniment.client.records.AuthorisationRevoked;
import muniment.client.records.Body;
import muniment.client.records.CataloguePublished;
import muniment.client.records.DataDelivered;
import muniment.client.records.Interval;
import muniment.client.records.LedgerRecord;
import muniment.client.records.LicenceUsed;
import muniment.client.records.ShareClass;
import muniment.verifier.Flag;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Finding grants. {@link CheckAndDateTest} runs these on its ledger, which saves starting one. */
abstract class GrantSearches {
  private final String dataSet = "dataset:" + UUID.randomUUID();

  abstract MunimentClient client(String bureau);

  @BeforeEach
  void publishDataSet() {
    decide(
        CataloguePublished.builder()
            .dataSet(dataSet)
            .provider("bureau:hefei")
            .title("Lawyers")
            .shareClass(ShareClass.CONDITIONAL)
            .build());
  }

  @Test
  void theCoveringGrantIsChosenAndCited() {
    grant("care");
    long audit = grant("audit");
    long newest = grant("tax");

    assertFound(access("audit"), audit);
    assertFound(access("marketing"), newest, Flag.A08);
    assertTrue(findAndCheck(access("")).isPurposeMissing());

    CheckedAccess checked = findAndCheck(access("audit"));
    assertTrue(checked.isAllowed());
    assertEquals(List.of(), client("hefei").submit(checked.record()).verdict().flags());
  }

  @Test
  void aRevokedGrantIsOnlyTheClosestUntilItIsReplaced() {
    long first = grant("care");
    LedgerRecord earlier = findAndCheck(access("care")).record();

    decide(new AuthorisationRevoked(first, Instant.now().minusSeconds(60), ""));
    assertFound(access("care"), first, Flag.A03);
    assertFalse(findAndCheck(access("care")).isAllowed());

    FoundAuthorisation atItsTime = client("hefei").findAuthorisation(earlier);
    assertTrue(atItsTime.isCovered());
    assertEquals(earlier.toMessage(), atItsTime.record().toMessage());

    long second = grant("care");
    assertFound(access("care").authorisation(first), second);
  }

  @Test
  void noGrantIsFoundIfThereIsNoneOrTheCallerIsAStranger() {
    assertNone(client("hefei").findAuthorisation(plan(access("care"))));

    long grant = grant("care");
    assertNone(client("wuhu").findAuthorisation(plan(access("care").authorisation(grant))));
  }

  @Test
  void aGrantToTheProviderIsOnlyNamed() {
    long grant = grant("care");
    AccessExecuted.Builder passedOn =
        access("care").provider("bureau:bozhou").consumer("bureau:wuhu");

    FoundAuthorisation found = client("bozhou").findAuthorisation(plan(passedOn));
    assertNone(found);
    assertEquals(OptionalLong.of(grant), found.unconfirmed());
  }

  @Test
  void aDeliveryHasAGrantButALicenceHasNone() {
    long grant = grant();
    DataDelivered.Builder delivery =
        DataDelivered.builder().provider("bureau:hefei").consumer("bureau:bozhou").dataSet(dataSet);

    FoundAuthorisation found = client("hefei").findAuthorisation(LedgerRecord.of(delivery.build()));
    assertTrue(found.isCovered());
    assertEquals(delivery.authorisation(grant).build(), found.record().body());

    LedgerRecord use = LedgerRecord.of(LicenceUsed.builder().build());
    assertThrows(IllegalArgumentException.class, () -> client("hefei").findAuthorisation(use));
  }

  /** Asserts what both parties find, and that only the citation has changed. */
  private void assertFound(AccessExecuted.Builder access, long grant, Flag... flags) {
    FoundAuthorisation byProvider = client("hefei").findAuthorisation(plan(access));
    FoundAuthorisation byConsumer = client("bozhou").findAuthorisationAsync(plan(access)).join();

    for (FoundAuthorisation found : List.of(byProvider, byConsumer)) {
      assertEquals(OptionalLong.of(grant), found.closest());
      assertEquals(List.of(flags), found.verdict().flags());
      assertEquals(flags.length == 0, found.isCovered());
      assertEquals(OptionalLong.empty(), found.unconfirmed());
      assertEquals(plan(access.authorisation(grant)).toMessage(), found.record().toMessage());
    }
  }

  private static void assertNone(FoundAuthorisation found) {
    assertFalse(found.isCovered());
    assertEquals(OptionalLong.empty(), found.closest());
    assertEquals(List.of(Flag.A01), found.verdict().flags());
    assertFalse(found.record().toMessage().getAccessExecuted().hasAuthorisation());
  }

  private CheckedAccess findAndCheck(AccessExecuted.Builder access) {
    MunimentClient hefei = client("hefei");
    return hefei.checkAndDate(hefei.findAuthorisation(plan(access)).record());
  }

  private AccessExecuted.Builder access(String purpose) {
    return accessBody(UUID.randomUUID().toString()).dataSet(dataSet).purpose(purpose);
  }

  private static LedgerRecord plan(AccessExecuted.Builder access) {
    return LedgerRecord.builder(access.build()).actor(GATEWAY).build();
  }

  private long grant(String... purposes) {
    return decide(
        AuthorisationGranted.builder()
            .grantor("bureau:hefei")
            .grantee("bureau:bozhou")
            .dataSets(List.of(dataSet))
            .purposes(List.of(purposes))
            .valid(Interval.startingAt(Instant.now().minusSeconds(1)))
            .build());
  }

  private long decide(Body decision) {
    return client("hefei").submit(LedgerRecord.of(decision), Confirmation.COMMIT).leaf();
  }
}
