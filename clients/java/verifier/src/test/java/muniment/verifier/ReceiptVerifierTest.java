package muniment.verifier;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

final class ReceiptVerifierTest {
  @ParameterizedTest
  @EnumSource
  void vectorsHaveTheExpectedOutcomeAndStep(Suite suite) throws Exception {
    JsonNode vectors = Vectors.read("receipt", suite);
    // The cache is filled by the valid receipts, and must not help the tampered ones.
    ReceiptVerifier verifier = ReceiptVerifier.caching(Vectors.trust(suite));
    Map<String, String> texts = new HashMap<>();
    for (JsonNode valid : Vectors.cases(vectors, "verified")) {
      String text = valid.get("text").textValue();
      Receipt receipt = verifier.verify(text.getBytes(UTF_8));
      assertEquals(
          valid.get("accepted_at_ms").longValue(), receipt.leaf().acceptedAt().toEpochMilli());
      assertEquals(
          valid.get("existed_no_later_than_s").longValue(),
          receipt.existedNoLaterThan().getEpochSecond());
      assertEquals(receipt.checkpoint().epoch() > 0, receipt.dependsOnOldKeys());
      texts.put(valid.get("name").textValue(), text);
    }
    String original = texts.get(vectors.get("tampered_of").textValue());
    for (JsonNode tampered : Vectors.cases(vectors, "tampered")) {
      assertOutcome(tampered, verifier, Vectors.change(original, tampered));
    }
  }

  @Test
  void mutatedReceiptsHaveTheSameOutcomeAsInRust() throws Exception {
    String directory = System.getenv("MUNIMENT_CASES");
    if (directory == null) {
      System.err.println("SKIPPED: 10,000 mutated receipts, because MUNIMENT_CASES is not set");
    }
    assumeTrue(directory != null, "SKIPPED: MUNIMENT_CASES is not set");
    int count = 0;
    for (Suite suite : Suite.values()) {
      ReceiptVerifier verifier = null;
      for (String line : Files.readAllLines(Path.of(directory, suite + ".jsonl"))) {
        JsonNode next = Vectors.JSON.readTree(line);
        if (next.has("trust")) {
          verifier =
              ReceiptVerifier.caching(
                  TrustFile.parse(next.get("trust").textValue().getBytes(UTF_8)));
        } else {
          assertOutcome(next, verifier, next.get("file").binaryValue());
          count++;
        }
      }
    }
    assertTrue(count >= 10_000, count + " cases");
  }

  @ParameterizedTest
  @EnumSource
  void aChangedReceiptIsRejectedOrProvesTheSameLeaf(Suite suite) throws Exception {
    ReceiptVerifier verifier = ReceiptVerifier.caching(Vectors.trust(suite));
    Random random = new Random(1);
    for (JsonNode valid : Vectors.cases(Vectors.read("receipt", suite), "verified")) {
      byte[] original = valid.get("text").textValue().getBytes(UTF_8);
      Leaf leaf = verifier.verify(original).leaf();
      for (int i = 0; i < 300; i++) {
        byte[] changed = original.clone();
        changed[random.nextInt(changed.length)] = original[random.nextInt(original.length)];
        try {
          assertEquals(leaf, verifier.verify(changed).leaf());
        } catch (InvalidEvidenceException e) {
          assertFalse(Arrays.equals(original, changed));
        }
      }
    }
  }

  @Test
  void grpcIsNotOnTheClassPath() {
    assertThrows(ClassNotFoundException.class, () -> Class.forName("io.grpc.Status"));
  }

  private static void assertOutcome(JsonNode expected, ReceiptVerifier verifier, byte[] receipt) {
    String name = expected.get("name").textValue();
    try {
      verifier.verify(receipt);
      assertEquals(expected.get("exit_code").intValue(), 0, name);
    } catch (InvalidEvidenceException e) {
      assertEquals(expected.get("exit_code").intValue(), e.outcome().exitCode(), name + ": " + e);
      assertEquals(
          expected.get("step").textValue(),
          e.step().name().toLowerCase(Locale.ROOT),
          name + ": " + e);
    }
  }
}
