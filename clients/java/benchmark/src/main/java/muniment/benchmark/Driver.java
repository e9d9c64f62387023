package muniment.benchmark;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import muniment.client.CertificateRefusedException;
import muniment.client.DeniedException;
import muniment.client.MunimentClient;
import muniment.client.MunimentException;
import muniment.client.OutcomeUnknownException;
import muniment.client.Permit;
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
import muniment.verifier.Flag;

/**
 * Calls the library's public API, with its default settings, for the scenarios in {@code
 * tests/integrations/retries}. {@code driver.py} there describes the commands and the lines
 * printed.
 */
public final class Driver {
  private static final Actor ACTOR = Actor.ofSystem("system:driver");
  private static final long MISSING_LEAF = 1L << 40;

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
        report(client.submit(revocation(number)));
        break;
      case "crowd":
        crowd();
        break;
      case "permits":
        permits();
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

  private void crowd() throws InterruptedException {
    List<Future<Submitted>> writes = new ArrayList<>();
    Future<Submitted> revocation;
    try (ExecutorService callers = Executors.newCachedThreadPool()) {
      for (long i = 0; i < number; i++) {
        LedgerRecord record = access(i);
        writes.add(callers.submit(() -> client.submit(record)));
      }
      revocation = callers.submit(() -> client.submit(revocation(MISSING_LEAF)));

      Body cancelled = accessBody(tag + "-cancelled").build();
      var abandoned = client.submitAsync(LedgerRecord.builder(cancelled).actor(ACTOR).build());
      Thread.sleep(1);
      abandoned.cancel(true);
    }

    writes.stream().takeWhile(Driver::succeeded).map(Future::resultNow).forEach(this::report);

    String revoked = succeeded(revocation) ? "ok" : classOf(revocation.exceptionNow());
    if (!Set.of("DECISION_REFUSED", "unknown", "unavailable", "certificate").contains(revoked)) {
      throw new IllegalStateException("the revocation ended as " + revoked);
    }
    throwFailure(writes);
  }

  private void permits() {
    AtomicLong serial = new AtomicLong();
    List<Future<?>> running = new ArrayList<>();
    try (ExecutorService callers = Executors.newCachedThreadPool()) {
      for (long i = 0; i < number; i++) {
        running.add(callers.submit(() -> askUntilDenied(serial)));
      }
    }

    throwFailure(running);
  }

  private void askUntilDenied(AtomicLong serial) {
    while (true) {
      String exchange = tag + "-" + serial.getAndIncrement();
      Body access = accessBody(exchange).dataSet("dataset:permits-" + rate).rows(1).build();

      try {
        Permit permit = client.permit(LedgerRecord.builder(access).actor(ACTOR).build());
        print("served " + exchange + " " + permit.submitted().leaf());
      } catch (DeniedException denial) {
        String flags = denial.verdict().flags().stream().map(Flag::name).collect(joining(","));
        print("denied " + exchange + " " + flags);
        return;
      } catch (MunimentException e) {
        print("failed " + exchange + " " + classOf(e));
      }
    }
  }

  private static boolean succeeded(Future<?> call) {
    return call.state() == Future.State.SUCCESS;
  }

  /** Throws the first unknown outcome of these finished calls, or else their first failure. */
  private static void throwFailure(List<? extends Future<?>> calls) {
    List<Throwable> failures =
        calls.stream().filter(call -> !succeeded(call)).map(Future::exceptionNow).toList();
    if (failures.isEmpty()) {
      return;
    }

    Throwable failure =
        failures.stream()
            .filter(OutcomeUnknownException.class::isInstance)
            .findFirst()
            .orElse(failures.getFirst());
    throw failure instanceof RuntimeException known ? known : new IllegalStateException(failure);
  }

  private static LedgerRecord revocation(long leaf) {
    Body body = new AuthorisationRevoked(leaf, Instant.now(), "");
    return LedgerRecord.builder(body).actor(ACTOR).build();
  }

  private static AccessExecuted.Builder accessBody(String exchange) {
    return AccessExecuted.builder()
        .side(Side.PROVIDER)
        .exchange(exchange)
        .provider("org:provider")
        .consumer("org:consumer")
        .dataSet("dataset:scenarios");
  }

  private LedgerRecord access(long index) {
    Body body = accessBody(tag + "-" + index).build();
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

  private static String classOf(Throwable e) {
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
