package muniment.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.OptionalLong;
import muniment.client.records.AccessExecuted;
import muniment.client.records.Actor;
import muniment.client.records.LedgerRecord;
import muniment.client.records.Side;
import muniment.v1.RecordOuterClass.Record;
import muniment.verifier.Verdict;
import org.junit.jupiter.api.Test;

/** What needs no ledger. */
final class CheckedAccessTest {
  private final FakeClient client = new FakeClient();
  private final AccessExecuted.Builder access =
      AccessExecuted.builder()
          .side(Side.PROVIDER)
          .exchange("first")
          .provider("bureau:hefei")
          .consumer("bureau:bozhou")
          .dataSet("dataset:lawyers");
  private final LedgerRecord planned =
      LedgerRecord.builder(access.build()).actor(Actor.ofSystem("system:test")).build();

  @Test
  void theTimeSurvivesANewBodyAndTheOutbox() throws Exception {
    LedgerRecord dated = client.checkAndDate(planned).record();
    assertTrue(dated.occurredAt().isPresent());
    assertTrue(dated.occurredBefore().isEmpty(), "the fake settles its checks");

    LedgerRecord served = dated.toBuilder().body(access.rows(7).build()).build();
    Record relayed = Record.parseFrom(OutboxDialect.prepare(served).toByteArray());

    assertEquals(dated.toMessage().getOccurredAt(), relayed.getOccurredAt());
    assertEquals(7, relayed.getAccessExecuted().getRows());
  }

  @Test
  void theFakeFindsTheGrantThatItIsGiven() {
    assertFalse(client.findAuthorisation(planned).isCovered());

    client.authorisationWith(record -> OptionalLong.of(0));
    FoundAuthorisation found = client.findAuthorisationAsync(planned).join();
    assertTrue(found.isCovered());
    assertEquals(access.authorisation(0).build(), found.record().body());

    client.judgeWith(record -> new Verdict(1));
    assertFalse(client.findAuthorisation(planned).isCovered());
  }

  @Test
  void aDatedRecordIsRefused() {
    LedgerRecord dated = client.checkAndDate(planned).record();
    assertThrows(IllegalArgumentException.class, () -> client.checkAndDate(dated));
  }

  @Test
  void aWrapperThatDoesNotDelegateIsRefused() {
    Class<?>[] types = {LedgerClient.class};
    ClassLoader loader = getClass().getClassLoader();
    var wrapper =
        (LedgerClient) Proxy.newProxyInstance(loader, types, InvocationHandler::invokeDefault);

    assertThrows(UnsupportedOperationException.class, () -> wrapper.permit(planned));
    assertThrows(UnsupportedOperationException.class, () -> wrapper.permitAsync(planned));
    assertThrows(UnsupportedOperationException.class, () -> wrapper.checkAndDate(planned));
    assertThrows(UnsupportedOperationException.class, () -> wrapper.checkAndDateAsync(planned));
    assertThrows(UnsupportedOperationException.class, () -> wrapper.checkLicence(planned));
    assertThrows(UnsupportedOperationException.class, () -> wrapper.checkLicenceAsync(planned));
    assertThrows(UnsupportedOperationException.class, () -> wrapper.findAuthorisation(planned));
    assertThrows(
        UnsupportedOperationException.class, () -> wrapper.findAuthorisationAsync(planned));
  }
}
