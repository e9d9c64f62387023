package muniment.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The spelling functions against the vectors. */
final class SpellingTest {
  private static JsonNode cases(String name) throws IOException {
    File file = new File("../../../tests/vectors/spelling.json");
    JsonNode cases = new ObjectMapper().readTree(file).required(name);
    assertFalse(cases.isEmpty(), name);
    return cases;
  }

  @Test
  void textsAndParts() throws IOException {
    for (JsonNode each : cases("text")) {
      String input = each.get("input").textValue();
      assertEquals(each.get("text").textValue(), Spelling.text(input));
      assertEquals(each.get("part").textValue(), Spelling.part(input));
    }
  }

  @Test
  void identifiersAndSpellings() throws IOException {
    for (JsonNode each : cases("identifier")) {
      String input = each.get("input").textValue();
      if (each.get("identifier").isNull()) {
        assertThrows(IllegalArgumentException.class, () -> Spelling.identifier(input), input);
      } else {
        assertEquals(each.get("identifier").textValue(), Spelling.identifier(input));
      }
      List<String> all = each.get("spellings").valueStream().map(JsonNode::textValue).toList();
      if (all.isEmpty()) {
        assertThrows(IllegalArgumentException.class, () -> Spelling.spellings(input), input);
      } else {
        assertEquals(all, Spelling.spellings(input));
      }
    }
  }

  @Test
  void onlyUnpairedSurrogatesAreRefused() {
    assertEquals("org:\ud840\udc00", Spelling.identifier("org:\ud840\udc00"));
    assertThrows(IllegalArgumentException.class, () -> Spelling.spellings("org:\ud840"));
  }
}
