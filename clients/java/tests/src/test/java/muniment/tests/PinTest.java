package muniment.tests;

import static muniment.tests.Support.PATIENCE;
import static muniment.tests.Support.access;
import static muniment.tests.Support.accesses;
import static muniment.tests.Support.assertMentions;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import muniment.client.ConfigurationException;
import muniment.client.MunimentClient;
import muniment.client.Query;
import muniment.client.VerificationException;
import muniment.verifier.TrustFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A ledger that contradicts the last verified checkpoint. */
final class PinTest {
  @Test
  void aRollbackAndAForkAreDetectedByALaterProcess(@TempDir Path directory) throws Exception {
    try (Ledger ledger = new Ledger(directory.resolve("ledger"), 1)) {
      Path data = ledger.file("hefei/data");
      Path empty = directory.resolve("empty");
      Ledger.run("cp", "-a", data.toString(), empty.toString());
      ledger.start("hefei");
      try (MunimentClient client = ledger.client("hefei").build()) {
        client.submitBatch(accesses(20));
      }
      String name =
          HexFormat.of()
              .formatHex(TrustFile.read(ledger.file("trust.json")).ledgerId().toByteArray());
      Path pin = ledger.file("state/hefei/" + name + ".checkpoint");
      String pinned = Files.readString(pin);

      ledger.kill("hefei");
      Files.move(data, directory.resolve("forgotten"));
      Files.move(empty, data);
      ledger.start("hefei");
      try (MunimentClient client = ledger.client("hefei").build();
          MunimentClient unaware =
              ledger.client("hefei").stateDirectory(directory.resolve("state")).build()) {
        long leaf = unaware.submit(access()).leaf();
        assertMentions(
            "rolled back", assertThrows(VerificationException.class, () -> client.receipt(leaf)));
        assertMentions(
            "rolled back",
            assertThrows(VerificationException.class, () -> client.list(Query.all()).toList()));
        assertMentions(
            "rolled back",
            assertThrows(
                VerificationException.class,
                () -> client.watch(Query.all().fromLeaf(19)).poll(PATIENCE)));
        unaware.submitBatch(accesses(40));
        assertMentions(
            "forked", assertThrows(VerificationException.class, () -> client.submit(access())));
        assertThrows(VerificationException.class, () -> client.get(leaf));
      }
      assertEquals(pinned, Files.readString(pin));

      Files.writeString(pin, pinned.replaceFirst("\n\\d+\n", "\n1\n"));
      assertMentions(
          "not a valid checkpoint",
          assertThrows(ConfigurationException.class, () -> ledger.client("hefei").build()));
    }
  }
}
