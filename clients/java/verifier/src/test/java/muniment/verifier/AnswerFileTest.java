package muniment.verifier;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.ByteArrayInputStream;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

final class AnswerFileTest {
  private JsonNode vectors;
  private TrustFile trust;

  @ParameterizedTest
  @EnumSource
  void vectorsHaveTheExpectedStepExitCodeAndLeaves(Suite suite) throws Exception {
    load(suite);
    for (JsonNode each : Vectors.cases(vectors, "cases")) {
      String what = each.required("what").textValue();
      String text = textOf(each);
      if (each.required("exit").intValue() == 0) {
        assertEquals(leavesOf(each), verify(text), what);
      } else {
        var e = assertThrows(InvalidEvidenceException.class, () -> verify(text), what);
        assertEquals(
            each.get("step").textValue() + " " + each.get("exit"),
            e.step().name().toLowerCase(Locale.ROOT) + " " + e.outcome().exitCode(),
            what + ": " + e.getMessage());
      }
    }
  }

  @Test
  void whatEditorsAddIsIgnoredUpToTheLineLimit() throws Exception {
    JsonNode valid = load(Suite.BLAKE3);
    String text = textOf(valid);
    assertEquals(leavesOf(valid), verify("\ufeff" + text.replace("\n", " \r\n\n\t")));
    assertEquals(leavesOf(valid), verify(text.strip()));
    String longest = " ".repeat(AnswerFile.LINE_BYTES_MAX);
    assertEquals(leavesOf(valid), verify(text + longest));
    var e = assertThrows(InvalidEvidenceException.class, () -> verify(text + longest + " "));
    assertEquals(Outcome.MALFORMED, e.outcome());
  }

  @Test
  void aFileThatIsCutOrHasAChangedPageIsRejected() throws Exception {
    String text = textOf(load(Suite.BLAKE3));
    Random random = new Random(1);
    for (int i = 0; i < 200; i++) {
      String cut = text.substring(0, i == 0 ? 0 : random.nextInt(text.length() - 1));
      assertThrows(InvalidEvidenceException.class, () -> verify(cut), "cut " + i);

      String[] lines = text.split("\n");
      int at = random.nextInt(2, lines.length);
      byte[] page = Base64.getDecoder().decode(lines[at].substring("page ".length()));
      page[random.nextInt(page.length)] ^= (byte) random.nextInt(1, 256);
      lines[at] = "page " + Base64.getEncoder().encodeToString(page);
      String changed = String.join("\n", lines);
      assertThrows(InvalidEvidenceException.class, () -> verify(changed), "change " + i);
    }
  }

  /** Loads a suite's vectors, and returns their first case, which verifies. */
  private JsonNode load(Suite suite) throws Exception {
    vectors =
        Vectors.read("answer")
            .required("suites")
            .valueStream()
            .filter(each -> each.required("suite").textValue().equals(suite.toString()))
            .findFirst()
            .orElseThrow();
    trust = TrustFile.parse(vectors.required("trust").textValue().getBytes(UTF_8));
    return vectors.required("cases").required(0);
  }

  private String textOf(JsonNode each) {
    return each.required("lines")
        .valueStream()
        .map(at -> vectors.required("lines").required(at.intValue()).textValue() + "\n")
        .collect(Collectors.joining());
  }

  private static List<Long> leavesOf(JsonNode each) {
    return each.required("leaves").valueStream().map(JsonNode::longValue).toList();
  }

  private List<Long> verify(String text) throws Exception {
    List<Long> leaves = new ArrayList<>();
    var input = new ByteArrayInputStream(text.getBytes(UTF_8));
    AnswerFile.verify(trust, input, leaf -> leaves.add(leaf.index()));
    return leaves;
  }
}
