package muniment.benchmark;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import muniment.client.CertificateRefusedException;
import muniment.client.MunimentClient;
import muniment.client.OutcomeUnknownException;
import muniment.client.RecordWriter;
import muniment.client.RefusedException;
import muniment.client.Submitted;
import muniment.client.UnavailableException;
import muniment.client.records.AccessExecuted;
import muniment.client.records.Actor;
import muniment.client.records.AuthorisationRevoked;
import muniment.client.records.Body;
import muniment.client.records.LedgerRecord;
import muniment.client.records.Side;

/**
 * Calls the library's public API, with its default settings, for the scenarios in {@code
 * tests/integrations/retries}. {@code driver.py} there describes the commands and the lines
 * printed.
 */
public final class Driver {
  private static final Actor ACTOR = Actor.ofSystem("system:driver");

  private final MunimentClient client;
  private final String tag;
  private final String verb;
  private final long number;
  private final long rate;

  private Driver(MunimentClient client, String[] words) {
    this.client = client;
    tag = words[0];
    verb = words[2];
    number = Long.parseLong(words[3]);
    rate = Long.parseLong(words[4]);
  }

  /** Runs each command of the standard input on its own thread. */
  public static void main(String[] args) throws IOException {
    Map<String, MunimentClient> clients = new HashMap<>();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] words = line.split(" ");
      MunimentClient client =
          clients.computeIfAbsent(
              words[1], file -> MunimentClient.builder().context(Path.of(file)).build());
      new Thread(new Driver(client, words)::runToEnd).start();
    }
    System.exit(0);
  }

  private void runToEnd() {
    try {
      run();
      print("ok");
    } catch (RuntimeException | InterruptedException e) {
      print(classOf(e) + " " + e.toString().replace('\n', ' '));
    }
  }

  private void run() throws InterruptedException {
    switch (verb) {
      case "single":
        report(client.submit(access(0)));
        break;
      case "revoke":
        Body revocation = new AuthorisationRevoked(number, Instant.now(), "");
        report(client.submit(LedgerRecord.builder(revocation).actor(ACTOR).build()));
        break;
      case "batch":
        List<LedgerRecord> records = new ArrayList<>();
        for (long i = 0; i < number; i++) {
          records.add(access(i));
        }
        client.submitBatch(records).forEach(this::report);
        break;
      case "stream":
      case "numbered":
        stream();
        break;
      case "read":
        print("leaf " + client.get(number).leaf().index());
        break;
      case "close":
        client.close();
        break;
      default:
        throw new IllegalArgumentException("unknown verb " + verb);
    }
  }

  private void stream() throws InterruptedException {
    CompletableFuture<Void> reported = CompletableFuture.completedFuture(null);
    try (RecordWriter writer = client.writer()) {
      long start = System.nanoTime();
      for (long i = 0; i < number; i++) {
        if (rate > 0) {
          TimeUnit.NANOSECONDS.sleep(start + i * 1_000_000_000 / rate - System.nanoTime());
        }
        reported =
            reported.thenAcceptBoth(writer.submit(access(i)), (none, written) -> report(written));
      }
    }
    reported.join();
  }

  private LedgerRecord access(long index) {
    Body body =
        AccessExecuted.builder()
            .side(Side.PROVIDER)
            .exchange(tag + "-" + index)
            .provider("org:provider")
            .consumer("org:consumer")
            .dataSet("dataset:scenarios")
            .build();
    LedgerRecord.Builder record = LedgerRecord.builder(body).actor(ACTOR);
    if (verb.equals("numbered")) {
      record.stream(tag, index).occurredAt(Instant.now());
    }
    return record.build();
  }

  private void report(Submitted written) {
    print("leaf " + written.receipt().orElseThrow().leaf().index());
  }

  private void print(String text) {
    System.out.println(tag + " " + text);
  }

  private static String classOf(Exception e) {
    if (e instanceof OutcomeUnknownException) {
      return "unknown";
    } else if (e instanceof CertificateRefusedException) {
      return "certificate";
    } else if (e instanceof UnavailableException) {
      return "unavailable";
    }
    return e instanceof RefusedException ? ((RefusedException) e).reason().name() : "other";
  }
}
