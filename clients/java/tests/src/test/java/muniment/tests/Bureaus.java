package muniment.tests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import muniment.client.ClientBuilder;
import muniment.client.MunimentClient;

/** A ledger whose files {@code munimentd setup} made, so that its members can change. */
final class Bureaus extends Ledger {
  private static final String LEDGER = " --origin anhui.example/ledger/2026 --suite sha256";
  private static final int BLOCK = 50;

  /**
   * Listening on a block's first port tells the tests of all languages that the block is taken. The
   * blocks are below the ports of {@code munimentd dev} and of outgoing connections.
   */
  private final ServerSocket reservation;

  private final Map<String, String> addresses = new HashMap<>();
  private int lastPort;

  Bureaus(Path directory) throws IOException {
    super(directory);
    reservation = listen(2000, 10_000, BLOCK);
    lastPort = reservation.getLocalPort();
  }

  /** Founds the ledger, and starts its members. */
  void found(String... founders) throws IOException, InterruptedException {
    StringBuilder founding = new StringBuilder("munimentd founding --out founding" + LEDGER);
    for (String code : founders) {
      create(code);
      founding.append(" ").append(code).append("/keys/founder.toml");
    }
    succeed(founding.toString());
    for (String code : founders) {
      finish(code, "--founding founding" + (code.equals(founders[0]) ? " --first" : ""));
    }
    awaitMembers(founders);
  }

  /** Invites a bureau, and starts its member. */
  void join(String code, String... majority) throws IOException, InterruptedException {
    create(code);
    byMajority("member invite " + code + "/keys/join-request", majority);
    finish(code, "--invitation " + code + ".invitation");
  }

  /** Removes a member, and waits until it exits. */
  void remove(String code, String... majority) throws IOException, InterruptedException {
    byMajority("member remove " + code + " --reason merged", majority);
    awaitExit(code);
  }

  /** Waits until exactly these bureaus are members, all healthy, and no change is under way. */
  void awaitMembers(String... codes) throws IOException, InterruptedException {
    List<String> wanted = List.of(codes).stream().map(code -> code + " healthy ").sorted().toList();
    repeat(
        asAdmin(codes[0], "member list -o json"),
        ended -> ended.code() == 0 && wanted.equals(nodes(ended.output())));
  }

  /** Runs an administrator's command, again while a new member still counts as unhealthy. */
  String decide(String code, String arguments) throws IOException, InterruptedException {
    return repeat(asAdmin(code, arguments), ended -> !ended.errors().contains("are healthy"))
        .successfully();
  }

  @Override
  ClientBuilder client(String code) {
    return MunimentClient.builder()
        .context(file(code + "/contexts.toml"), code)
        .deadline(Support.PATIENCE);
  }

  @Override
  String address(String code) {
    return addresses.get(code);
  }

  @Override
  public void close() {
    super.close();
    try {
      reservation.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void create(String code) throws IOException, InterruptedException {
    addresses.put(code, freeAddress());
    succeed(
        "munimentd setup new %1$s --code %1$s --trust-domain %1$s.example".formatted(code)
            + " --region gbt2260:340100 --peer-address %s".formatted(freeAddress())
            + " --client-address %s".formatted(address(code))
            + LEDGER);
  }

  private void finish(String code, String options) throws IOException, InterruptedException {
    succeed(
        "munimentd setup finish %s --internal-listen %s %s"
            .formatted(code, freeAddress(), options));
    start(code);
  }

  /** Lets the first bureau propose, and the others approve. */
  private void byMajority(String proposal, String... majority)
      throws IOException, InterruptedException {
    String leaf = decide(majority[0], proposal).split("\\s+")[1];
    for (int i = 1; i < majority.length; i++) {
      decide(majority[i], "proposal approve " + leaf);
    }
  }

  private static String asAdmin(String code, String arguments) {
    return "muniment --config %1$s/contexts.toml --context %1$s-admin --deadline 120 %2$s"
        .formatted(code, arguments);
  }

  private static List<String> nodes(String json) {
    try {
      List<String> nodes = new ArrayList<>();
      for (var node : new ObjectMapper().readTree(json)) {
        String state = node.path("health").asText() + " " + node.path("waits_for").asText();
        nodes.add(node.path("bureau").asText() + " " + state);
      }
      return nodes.stream().sorted().toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private record Ended(int code, String output, String errors) {
    String successfully() {
      assertTrue(code == 0, errors);
      return output;
    }
  }

  private void succeed(String line) throws IOException, InterruptedException {
    repeat(line, ended -> true).successfully();
  }

  /** Runs a command in the ledger's directory until its result is final. */
  private Ended repeat(String line, Predicate<Ended> isFinal)
      throws IOException, InterruptedException {
    Path errors = file("errors");
    ProcessBuilder command = command(line.split(" ")).directory(file("").toFile());
    command.redirectErrorStream(false).redirectError(errors.toFile());
    for (long began = System.nanoTime(); ; Thread.sleep(50)) {
      Process process = command.start();
      String output = new String(process.getInputStream().readAllBytes(), UTF_8);
      Ended ended = new Ended(process.waitFor(), output, Files.readString(errors));
      if (isFinal.test(ended)) {
        return ended;
      }
      assertTrue(System.nanoTime() - began < Support.PATIENCE.toNanos(), line + ": " + ended);
    }
  }

  private String freeAddress() throws IOException {
    try (ServerSocket free = listen(lastPort + 1, reservation.getLocalPort() + BLOCK, 1)) {
      lastPort = free.getLocalPort();
      return "127.0.0.1:" + lastPort;
    }
  }

  private static ServerSocket listen(int from, int until, int step) throws IOException {
    for (int port = from; ; port += step) {
      try {
        return new ServerSocket(port, 1, InetAddress.getByName("127.0.0.1"));
      } catch (BindException e) {
        if (port + step >= until) {
          throw e;
        }
      }
    }
  }
}
