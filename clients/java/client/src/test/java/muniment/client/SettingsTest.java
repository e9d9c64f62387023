package muniment.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class SettingsTest {
  private static final String CONTEXTS =
      """
      current = "a"
      later = 1
      [contexts.a]
      endpoints = ["127.0.0.1:1", "[::1]:2"]
      certificate = "a/client.pem"
      key = "a/client.key"
      trust = "trust.json"
      bureau = 1
      later = { x = 1 }
      authorities = [{ ca = "a/ca.pem" }]
      """;

  @TempDir Path directory;

  @Test
  void theContextsFileIsFoundAsTheCommandLineFindsIt() {
    Map<String, String> environment =
        new HashMap<>(Map.of("HOME", directory.toString(), "XDG_CONFIG_HOME", "relative"));
    Executable load = () -> new Contexts(null, null, environment::get);
    assertProblem(directory.resolve(".config/muniment/contexts.toml") + ": no such file", load);
    environment.put("XDG_CONFIG_HOME", directory.toString());
    assertProblem(directory.resolve("muniment/contexts.toml").toString(), load);
    environment.put("MUNIMENT_CONFIG", write(CONTEXTS).toString());
    environment.put("MUNIMENT_CONTEXT", "b");
    assertProblem("no context \"b\"; its contexts are [a]", load);
  }

  @Test
  void pathsAreRelativeToAFileThatWindowsMayHaveSaved() {
    Path file = write("\ufeff" + CONTEXTS.replace("\n", "\r\n"));
    assertProblem(
        directory.resolve("trust.json") + ": no such file",
        () -> MunimentClient.builder().context(file, "a").build());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "bureau = 1 | bureau = \"1\" | a number from 1 for bureau",
        "bureau = 1 | short_receipts = 1 | true or false for short_receipts",
        "trust = | trusted = | a string for trust",
        ":1\" | \" | is not host:port",
        "later = 1 | later = | invalid TOML at line 2"
      })
  void aMistakeIsNamed(String right, String wrong, String problem) {
    Path file = write(CONTEXTS.replace(right, wrong));
    assertProblem(problem, () -> MunimentClient.builder().context(file, "a"));
  }

  @Test
  void everyChangedFileGivesAConfigurationError() {
    Random random = new Random(1);
    for (int i = 0; i < 500; i++) {
      StringBuilder text = new StringBuilder(CONTEXTS);
      text.setCharAt(random.nextInt(text.length()), CONTEXTS.charAt(random.nextInt(text.length())));
      Path file = write(text.toString());
      // Even a valid one names files that do not exist.
      assertThrows(
          ConfigurationException.class,
          () -> MunimentClient.builder().context(file, "a").build(),
          text::toString);
    }
  }

  @Test
  void aStreamKeyHasExactly32Bytes() {
    assertProblem("has 33 bytes", () -> MunimentClient.builder().streamKey(new byte[33]));
  }

  @Test
  void aSpiffeIdHasOneForm() throws Exception {
    assertEquals(
        new SpiffeId("hefei.example", "node", List.of()),
        SpiffeId.parse("spiffe://hefei.example/node/1"));
    assertEquals(
        new SpiffeId("a", "client", List.of("org:cdc", "org:health-*")),
        SpiffeId.parse("spiffe://a/client/health/acts-for/org_3Acdc/org_3Ahealth-_2A"));
    for (String uri :
        List.of(
            "spiffe://a/node",
            "spiffe://a/node/1/2",
            "spiffe://a/node/1/acts-for/org_3Ahealth",
            "spiffe://a/client/health/acts-for",
            "spiffe://a/client/health/acts-for/org_3",
            "spiffe://a:443/node/1",
            "spiffe://x@a/node/1",
            "SPIFFE://a/node/1",
            "spiffe:///node/1",
            "spiffe://a/node/..",
            "spiffe://a/node/1\n")) {
      assertThrows(CertificateException.class, () -> SpiffeId.parse(uri), uri);
    }
  }

  @Test
  void reasonsMatchTheReference() throws Exception {
    Set<Reason> listed = EnumSet.of(Reason.UNKNOWN);
    Matcher rows =
        Pattern.compile("(?m)^\\| `(\\w+)` \\| `\\w+` \\| ([^|]+) \\| (no|yes|another)")
            .matcher(Files.readString(Path.of("../../../docs/reference/errors.md")));
    Map<String, Reason.Retry> retries =
        Map.of("no", Reason.Retry.NO, "yes", Reason.Retry.LATER, "another", Reason.Retry.ELSEWHERE);
    while (rows.find()) {
      Reason reason = Reason.valueOf(rows.group(1));
      assertEquals(rows.group(2).equals("unknown"), reason.mayHaveWritten, rows.group());
      assertEquals(retries.get(rows.group(3)), reason.retry, rows.group());
      listed.add(reason);
    }
    assertEquals(EnumSet.allOf(Reason.class), listed);
  }

  private Path write(String text) {
    try {
      return Files.writeString(directory.resolve("contexts.toml"), text);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void assertProblem(String expected, Executable action) {
    String message = assertThrows(ConfigurationException.class, action).getMessage();
    assertTrue(message.contains(expected), message);
  }
}
