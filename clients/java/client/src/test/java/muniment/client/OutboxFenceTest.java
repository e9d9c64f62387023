package muniment.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.HexFormat;
import muniment.client.OutboxTable.Origin;
import org.junit.jupiter.api.Test;

class OutboxFenceTest {
  private static final Origin RUNNING = new Origin("a", "1", false, true, false);

  private static boolean waitsAfter(Origin... origins) {
    OutboxFence fence = new OutboxFence(Duration.ofHours(1));
    for (Origin origin : origins) {
      fence.note(origin);
    }
    return !fence.isOpen(() -> 1);
  }

  @Test
  void itClosesOnlyIfTheDatabaseMayHaveBeenRestored() {
    assertFalse(waitsAfter(RUNNING));
    assertFalse(waitsAfter(new Origin("a", "1", false, false, true)));
    assertFalse(waitsAfter(RUNNING, new Origin("a", "2", false, false, false)));
    assertTrue(waitsAfter(new Origin("a", "1", false, false, false)));
    assertTrue(waitsAfter(RUNNING, new Origin("b", "2", false, false, true)));
    assertTrue(waitsAfter(RUNNING, new Origin("a", "2", true, false, false)));
  }

  @Test
  void itOpensOnlyAfterTheLedgerHasPassedEveryDeadline() {
    OutboxFence fence = new OutboxFence(Duration.ZERO);
    fence.note(new Origin("a", "1", true, false, false));
    assertFalse(fence.isOpen(() -> 1000));
    assertFalse(fence.isOpen(() -> 1000 + OutboxFence.LIFETIME_MS));
    assertTrue(fence.isOpen(() -> 1001 + OutboxFence.LIFETIME_MS));
  }

  @Test
  void aDeadlineFollowsTheLatestTimeOfTheLedger() {
    OutboxFence fence = new OutboxFence(Duration.ZERO);
    assertTrue(fence.follow(0x0102_0304_0506L - OutboxFence.LIFETIME_MS));
    assertFalse(fence.follow(1));
    assertEquals(
        "01020304050670008065787069726573",
        HexFormat.of().formatHex(fence.deadline().toByteArray()));
  }
}
