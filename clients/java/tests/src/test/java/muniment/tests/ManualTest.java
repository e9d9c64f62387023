package muniment.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The snippets of the manual page compile. */
final class ManualTest {
  private static final String CONTEXT =
      """
      import static org.junit.jupiter.api.Assertions.*;
      import java.nio.charset.*;
      import java.nio.file.*;
      import java.time.*;
      import java.util.*;
      import muniment.client.*;
      import muniment.client.records.*;
      import muniment.junit.*;
      import muniment.verifier.*;
      import org.junit.jupiter.api.Test;
      import org.junit.jupiter.api.extension.RegisterExtension;

      class Manual {
        MunimentClient client;
        LedgerRecord pending;
        long grantLeaf;
        int bureau;
        String residentNumber;
        Map<String, String> secrets;
      """;

  @Test
  void snippetsCompile(@TempDir Path directory) throws IOException {
    String page = Files.readString(Path.of("../../../docs/clients/java.md"));
    Matcher snippets = Pattern.compile("(?s)```java\n(.*?)```").matcher(page);
    StringBuilder source = new StringBuilder(CONTEXT);
    while (snippets.find()) {
      String code = snippets.group(1);
      source.append(
          code.startsWith("@")
              ? code
              : "void at" + snippets.start() + "() throws Exception {" + code + "}");
    }
    assertTrue(source.length() > CONTEXT.length(), "the page has snippets");
    Path file = Files.writeString(directory.resolve("Manual.java"), source + "}");
    String[] arguments = {
      "-proc:none",
      "-encoding",
      "UTF-8",
      "-cp",
      System.getProperty("java.class.path"),
      file.toString()
    };
    ByteArrayOutputStream errors = new ByteArrayOutputStream();
    assertEquals(
        0,
        ToolProvider.getSystemJavaCompiler().run(null, null, errors, arguments),
        errors::toString);
  }
}
