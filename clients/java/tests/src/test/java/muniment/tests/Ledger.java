package muniment.tests;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static muniment.tests.Support.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.dataformat.toml.TomlMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import muniment.client.ClientBuilder;
import muniment.client.MunimentClient;
import muniment.client.Query;

/** A ledger whose members are separate processes that a test can kill. */
class Ledger implements AutoCloseable {
  private final Path directory;
  private final Map<String, Process> members = new ConcurrentHashMap<>();

  /** Creates the files. No member runs yet. */
  Ledger(Path directory, int nodes) throws IOException, InterruptedException {
    this(directory);
    run(
        "munimentd",
        "dev",
        "--files-only",
        "--nodes",
        String.valueOf(nodes),
        "--data",
        directory.toString());
  }

  /** Uses the files that something else creates in this directory. */
  Ledger(Path directory) {
    this.directory = directory;
    Runtime.getRuntime().addShutdownHook(new Thread(this::close));
  }

  /** Returns a ledger whose only member, Hefei, is running. */
  static Ledger ofOne(Path directory) throws IOException, InterruptedException {
    Ledger ledger = new Ledger(directory, 1);
    ledger.start("hefei");
    try (MunimentClient client = ledger.client("hefei").build()) {
      client.submit(Support.access());
    }
    return ledger;
  }

  Path file(String name) {
    return directory.resolve(name);
  }

  ClientBuilder client(String context) {
    return MunimentClient.builder()
        .context(file("contexts.toml"), context)
        .deadline(Support.PATIENCE);
  }

  String address(String bureau) throws IOException {
    return new TomlMapper()
        .readTree(file(bureau + "/munimentd.toml").toFile())
        .at("/client/listen")
        .textValue();
  }

  /** Starts members, and waits until they listen. */
  void start(String... bureaus) throws IOException, InterruptedException {
    for (String bureau : bureaus) {
      Path log = file(bureau + ".log");
      Process member =
          command("munimentd", "serve", "--config", file(bureau + "/munimentd.toml").toString())
              .redirectOutput(log.toFile())
              .start();
      members.put(bureau, member);
      await(bureau, () -> !member.isAlive() || read(log).contains("serving"));
      assertTrue(member.isAlive(), () -> read(log));
    }
  }

  private static String read(Path log) {
    try {
      return Files.readString(log, ISO_8859_1);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * The programs read their settings from {@code MUNIMENT_*}, and a member refuses unknown ones.
   */
  static ProcessBuilder command(String... words) {
    ProcessBuilder command = new ProcessBuilder(words).redirectErrorStream(true);
    command.environment().keySet().removeIf(name -> name.startsWith("MUNIMENT_"));
    return command;
  }

  /** Sends SIGKILL. */
  void kill(String bureau) {
    members.remove(bureau).destroyForcibly().onExit().join();
  }

  /** Waits until a member exits by itself. */
  void awaitExit(String bureau) throws InterruptedException {
    await(bureau + " to exit", () -> !members.get(bureau).isAlive());
    members.remove(bureau);
  }

  /** Creates and binds an admission key, and adds it to Hefei's context. */
  void bindKey() throws IOException, InterruptedException {
    // Unlike the command, a read waits for a member that is still starting.
    try (MunimentClient client = client("hefei").endpoints(List.of(address("hefei"))).build()) {
      client.list(Query.all()).forEach(entry -> {});
    }

    String contexts = file("contexts.toml").toString();
    run(
        "muniment",
        "--config",
        contexts,
        "--context",
        "hefei-admin",
        "--deadline",
        "120",
        "key",
        "bind",
        "--for",
        "hefei");
  }

  static void run(String... command) throws IOException, InterruptedException {
    Process process;
    try {
      process = command(command).start();
    } catch (IOException e) {
      throw new AssertionError("these tests need " + command[0] + " on the PATH", e);
    }
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertEquals(0, process.waitFor(), output);
  }

  @Override
  public void close() {
    members.keySet().forEach(this::kill);
  }
}
