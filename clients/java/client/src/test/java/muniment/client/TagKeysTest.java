package muniment.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import muniment.verifier.Suite;
import org.bouncycastle.util.encoders.Hex;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Tags and key directories against the vectors. */
final class TagKeysTest {
  /** A part of the message for each refusal that the data format names. */
  private static final Map<String, String> REFUSALS =
      Map.of(
          "no_scheme", "no scheme",
          "scheme", "scheme must be",
          "no_value", "no value",
          "character", "printable ASCII",
          "too_long", "longer than",
          "unlisted", "not listed",
          "destroyed", "is destroyed",
          "missing", "is missing");

  @TempDir Path scratch;

  private static JsonNode cases(String name) throws IOException {
    File file = new File("../../../tests/vectors/tags.json");
    JsonNode cases = new ObjectMapper().readTree(file).required(name);
    assertFalse(cases.isEmpty(), name);
    return cases;
  }

  private static String text(JsonNode node, String name) {
    return node.required(name).textValue();
  }

  private static Instant time(JsonNode node) {
    return Instant.ofEpochMilli(node.required("ms").longValue());
  }

  private static Suite suite(JsonNode node) {
    return Suite.valueOf(text(node, "suite").toUpperCase(Locale.ROOT));
  }

  private static Map<String, String> files(JsonNode node) {
    Map<String, String> files = new HashMap<>();
    node.required("files").forEachEntry((name, text) -> files.put(name, text.textValue()));
    return files;
  }

  private Path write(Map<String, String> files) throws IOException {
    Path directory = Files.createTempDirectory(scratch, "keys");
    for (Map.Entry<String, String> file : files.entrySet()) {
      Files.writeString(directory.resolve(file.getKey()), file.getValue());
    }
    return directory;
  }

  private TagKeys load(JsonNode owner, Map<String, String> files) throws IOException {
    return new TagKeys(write(files), text(owner, "origin"), suite(owner), 2);
  }

  private static String assertRefused(Class<? extends Exception> type, String part, Executable it) {
    String message = assertThrows(type, it).getMessage();
    assertTrue(message.contains(part), message);
    return message;
  }

  @Test
  void identifiersInALocaleWithAnotherCapitalI() throws IOException {
    Locale usual = Locale.getDefault();
    Locale.setDefault(Locale.forLanguageTag("tr"));
    try {
      Map<String, String> messages = new HashMap<>();
      for (JsonNode each : cases("identifiers")) {
        String input = text(each, "input");
        if (each.has("error")) {
          String part = REFUSALS.get(text(each, "error"));
          String message =
              assertRefused(IllegalArgumentException.class, part, () -> PersonIdentifier.of(input));
          // One message for all inputs shows that it repeats none of them.
          assertEquals(messages.computeIfAbsent(part, it -> message), message);
        } else {
          assertEquals(text(each, "identifier"), PersonIdentifier.of(input));
        }
      }
    } finally {
      Locale.setDefault(usual);
    }
  }

  @Test
  void tagsInEachYear() throws IOException {
    JsonNode tags = cases("tags");
    JsonNode years = cases("years");
    for (int i = 0; i < Math.max(tags.size(), years.size()); i++) {
      JsonNode each = tags.get(i % tags.size());
      JsonNode at = years.get(i % years.size());
      int year = at.get("year").asInt(9999);
      String index =
          String.join(
              "\n",
              "muniment/v1/tag-keys",
              text(each, "origin"),
              "suite " + text(each, "suite"),
              "bureau 2",
              year + " " + text(each, "check") + "\n");
      TagKeys keys = load(each, Map.of("index", index, year + ".key", text(each, "key")));
      String input = text(each, "input");
      if (at.get("year").isNull()) {
        assertRefused(ConfigurationException.class, "not listed", () -> keys.tag(input, time(at)));
      } else {
        assertEquals(text(each, "tag"), Hex.toHexString(keys.tag(input, time(at))));
      }
    }
  }

  @Test
  void acceptedDirectories() throws IOException {
    List<JsonNode> directories = new ArrayList<>();
    cases("directories").forEach(directories::add);
    cases("replaced_directories").forEach(directories::add);
    for (JsonNode each : directories) {
      TagKeys keys = load(each, files(each));
      String input = text(each, "input");
      for (JsonNode at : each.required("tags")) {
        if (at.has("error")) {
          String part = REFUSALS.get(text(at, "error"));
          assertRefused(ConfigurationException.class, part, () -> keys.tag(input, time(at)));
        } else {
          assertEquals(text(at, "tag"), Hex.toHexString(keys.tag(input, time(at))));
        }
      }
    }
  }

  @Test
  void refusedDirectories() throws IOException {
    JsonNode original = cases("directories").get(1);
    assertEquals(Suite.SHA256, suite(original));
    for (JsonNode each : cases("refused_directories")) {
      assertThrows(
          ConfigurationException.class, () -> load(original, files(each)), text(each, "why"));
    }
    Path directory = write(files(original));
    String origin = text(original, "origin");
    List<Executable> others =
        List.of(
            () -> new TagKeys(directory, "a.example/1", Suite.SHA256, 2),
            () -> new TagKeys(directory, origin, Suite.BLAKE3, 2),
            () -> new TagKeys(directory, origin, Suite.SHA256, 9));
    others.forEach(it -> assertRefused(ConfigurationException.class, "instead of", it));
  }

  @Test
  void aSearchCoversEveryYearOrFails() throws IOException {
    JsonNode each = cases("directories").get(0);
    String input = text(each, "input");
    Map<String, String> files = files(each);
    Executable search = () -> load(each, files).tags(input);
    assertRefused(ConfigurationException.class, "2024.key is missing", search);

    files.put("index", files.get("index").replaceAll("\n2024 .*", "\n2024 destroyed"));
    assertEquals(
        Stream.of(3, 5).map(at -> text(each.get("tags").get(at), "tag")).toList(),
        Stream.of(load(each, files).tags(input)).map(Hex::toHexString).toList());

    files.put("index", files.get("index").replaceAll(" [0-9a-f]{64}", " destroyed"));
    assertRefused(ConfigurationException.class, "all tag keys are destroyed", search);
  }

  @Test
  void aSearchCoversEveryKeyOfAYearOrFails() throws IOException {
    for (JsonNode each : cases("replaced_directories")) {
      TagKeys keys = load(each, files(each));
      String input = text(each, "input");
      JsonNode search = each.required("search");
      if (search.has("missing")) {
        int year = search.get("missing").intValue();
        for (Executable it :
            List.<Executable>of(() -> keys.tags(input), () -> keys.tagsIn(input, year))) {
          String message = assertRefused(ConfigurationException.class, "is missing", it);
          String name = message.replaceAll(".* (\\S+) is missing.*", "$1");
          assertTrue(name.startsWith("" + year) && !files(each).containsKey(name), message);
        }
        continue;
      }
      List<String> tags = search.get("tags").valueStream().map(JsonNode::textValue).toList();
      assertEquals(tags, Stream.of(keys.tags(input)).map(Hex::toHexString).toList());
      assertEquals(search.get("years").valueStream().map(JsonNode::asInt).toList(), keys.years());
      Stream<byte[]> byYear =
          keys.years().stream().distinct().flatMap(year -> Stream.of(keys.tagsIn(input, year)));
      assertEquals(tags, byYear.map(Hex::toHexString).toList());
    }
  }

  @Test
  void theTagsOfOneYearNeedOnlyThatYearAndAreNeverEmpty() throws IOException {
    JsonNode each = cases("directories").get(0);
    TagKeys keys = load(each, files(each));
    String input = text(each, "input");
    assertEquals(
        List.of(text(each.get("tags").get(3), "tag")),
        Stream.of(keys.tagsIn(input, 2025)).map(Hex::toHexString).toList());
    Map.of(2022, "not listed", 2023, "is destroyed", 2024, "is missing", 2027, "not listed")
        .forEach(
            (year, part) ->
                assertRefused(ConfigurationException.class, part, () -> keys.tagsIn(input, year)));
  }

  @Test
  void aDamagedDirectoryIsRefusedOrGivesTheSameTag() throws IOException {
    JsonNode each = cases("directories").get(0);
    JsonNode expected = each.get("tags").get(3);
    Random random = new Random(1);
    for (int i = 0; i < 300; i++) {
      Map<String, String> files = files(each);
      String name = random.nextBoolean() ? "index" : "2025.key";
      int at = random.nextInt(files.get(name).length());
      String other = List.of("", "0", "f", "\n", " ", "\u00ff").get(random.nextInt(6));
      StringBuilder damaged = new StringBuilder(files.get(name));
      files.put(name, damaged.replace(at, at + random.nextInt(2), other).toString());
      TagKeys keys;
      try {
        keys = load(each, files);
      } catch (ConfigurationException e) {
        continue;
      }
      byte[] tag = keys.tag(text(each, "input"), time(expected));
      assertEquals(text(expected, "tag"), Hex.toHexString(tag), files.get(name));
    }
  }
}
