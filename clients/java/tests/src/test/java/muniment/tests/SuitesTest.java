package muniment.tests;

import static muniment.tests.Support.PATIENCE;
import static muniment.tests.Support.access;
import static muniment.tests.Support.accesses;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import muniment.client.ConfigurationException;
import muniment.client.Entry;
import muniment.client.MunimentClient;
import muniment.client.Query;
import muniment.client.Question;
import muniment.client.Submitted;
import muniment.client.TagKeys;
import muniment.client.records.LedgerRecord;
import muniment.junit.DevLedger;
import muniment.v1.VerdictOuterClass.Kind;
import muniment.verifier.ReceiptVerifier;
import muniment.verifier.Suite;
import muniment.verifier.TrustFile;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Writes, reads and verifies in each hash suite. */
final class SuitesTest {
  @ParameterizedTest
  @EnumSource
  void endToEnd(Suite suite, @TempDir Path directory) throws Exception {
    try (DevLedger ledger = DevLedger.start(suite);
        MunimentClient client =
            MunimentClient.builder()
                .context(ledger.contextsFile(), "hefei")
                .deadline(PATIENCE)
                .build()) {
      Submitted first = client.submit(access());
      List<Submitted> batch = client.submitBatch(accesses(20));
      assertTrue(batch.stream().allMatch(Submitted::isProven));
      assertTrue(client.get(first.leaf()).isProven());
      Query accesses = Query.all().kinds(Kind.KIND_ACCESS_EXECUTED);
      List<Entry> listed = client.list(accesses).toList();
      assertEquals(21, listed.size());
      try (Stream<Entry> watched = client.watch(accesses).stream()) {
        assertEquals(listed, watched.limit(21).toList());
      }

      Path trust = ledger.contextsFile().resolveSibling("trust.json");
      byte[] receipt = batch.get(19).receipt().orElseThrow().toByteArray();
      assertEquals(
          listed.get(20).leaf(), ReceiptVerifier.of(TrustFile.read(trust)).verify(receipt).leaf());
      // The command line accepts the receipt, and shares the pinned checkpoint.
      Ledger.run(
          "muniment",
          "verify",
          "--trust",
          trust.toString(),
          Files.write(directory.resolve("receipt"), receipt).toString());
      client.submit(access());
      Ledger.run(
          "muniment",
          "--config",
          ledger.contextsFile().toString(),
          "--deadline",
          "120",
          "record",
          "list");
      assertTrue(client.submit(access()).isProven());

      findsARecordByItsPerson(ledger, client, directory.resolve("keys"));
    }
  }

  private static void findsARecordByItsPerson(DevLedger ledger, MunimentClient client, Path keyFiles)
      throws Exception {
    String contexts = ledger.contextsFile().toString();
    Ledger.run(
        "muniment", "--config", contexts, "tag", "keys", keyFiles.toString(), "--from", "2024");
    TagKeys keys = client.tagKeys(keyFiles);
    Instant time = Instant.parse("2024-12-31T23:00:00Z");
    List<byte[]> tags = Stream.of("id:a1", "id:b2", "id:c3").map(it -> keys.tag(it, time)).toList();
    LedgerRecord record =
        LedgerRecord.builder(Support.accessBody("tagged").subjectTags(tags).build())
            .actor(Support.GATEWAY)
            .occurredAt(time)
            .build();
    long leaf = client.submit(record).leaf();
    Question question = Question.all().subjectTags(keys.tags("id:B2")).submitters(1).unproven();
    assertEquals(
        List.of(leaf), client.query(question).stream().map(it -> it.leaf().index()).toList());
    assertThrows(
        ConfigurationException.class, () -> TagKeys.load(keyFiles, client.trustFile(), 2));
  }
}
