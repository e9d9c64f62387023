package muniment.tests;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The file from which this JVM resolves host names. Tests that run side by side share it. */
final class Hosts {
  private static final Map<String, List<String>> NAMES = new HashMap<>();

  private Hosts() {}

  static synchronized void set(String name, String... addresses) throws IOException {
    NAMES.put(name, List.of(addresses));
    StringBuilder text = new StringBuilder();
    NAMES.forEach((host, all) -> all.forEach(address -> text.append(address + " " + host + "\n")));
    Path file = Path.of(System.getProperty("jdk.net.hosts.file"));
    Path draft = Files.writeString(file.resolveSibling("hosts.new"), text);
    Files.move(draft, file, StandardCopyOption.ATOMIC_MOVE);
  }
}
