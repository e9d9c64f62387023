package muniment.benchmark;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import muniment.client.Confirmation;
import muniment.client.MunimentClient;
import muniment.client.Submitted;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass.Record;
import muniment.verifier.InvalidEvidenceException;
import muniment.verifier.Receipt;
import muniment.verifier.ReceiptVerifier;

/** The program that {@code crates/dev/demo/src/bench/library.rs} describes. */
final class Callers {
  private static final int WARM_UP_CALLS = 20_000;
  private static final int CALLS_PER_VERIFICATION = 10;

  private final String mode;
  private final AtomicLong serial = new AtomicLong();
  private volatile boolean isStopping;

  Callers(String mode) {
    this.mode = mode;
  }

  void run(Path contextsFile, List<String> contexts)
      throws IOException, InterruptedException, ExecutionException, InvalidEvidenceException {
    ExecutorService threads = Executors.newCachedThreadPool();
    List<MunimentClient> clients = new ArrayList<>();
    List<Future<String>> workers = new ArrayList<>();
    try {
      for (String argument : contexts) {
        String[] parts = argument.split("=");
        Path file = contextsFile.resolveSibling(parts[0] + ".record");
        Record record = template(file);
        MunimentClient client = MunimentClient.builder().context(contextsFile, parts[0]).build();
        clients.add(client);
        if (clients.size() == 1) {
          compile(client, record);
        }
        for (int left = Integer.parseInt(parts[1]); left > 0; left--) {
          workers.add(threads.submit(() -> work(parts[0], client, record)));
        }
      }
      System.out.println("ready");
      System.in.transferTo(OutputStream.nullOutputStream());
      isStopping = true;
      for (Future<String> worker : workers) {
        System.out.print(worker.get());
      }
    } finally {
      threads.shutdownNow();
      clients.forEach(MunimentClient::close);
    }
  }

  private Record template(Path file) throws IOException {
    Record record = Record.parseFrom(Files.readAllBytes(file));
    if (!mode.equals("permit")) {
      return record;
    }

    Record.Builder planned = record.toBuilder().clearOccurredAt();
    planned.getAccessExecutedBuilder().clearAuthorisation();
    return planned.build();
  }

  /**
   * Gets the library's code compiled, as it is in a service that has run for a while. Under the
   * load, the JVM's compiler would get too little of the shared cores to finish.
   */
  private void compile(MunimentClient client, Record template) throws InvalidEvidenceException {
    ReceiptVerifier verifier = ReceiptVerifier.of(client.trustFile());
    long leaf = write(client, LedgerRecord.fromMessage(template)).leaf();
    for (int call = 0; call < WARM_UP_CALLS; call++) {
      Receipt receipt = client.receipt(leaf);
      if (call % CALLS_PER_VERIFICATION == 0) {
        verifier.verify(receipt.toByteArray());
      }
    }
  }

  /** Returns the lines of its calls. */
  private String work(String context, MunimentClient client, Record template) {
    StringBuilder lines = new StringBuilder();
    String exchange = template.getAccessExecuted().getExchange() + "-";
    while (!isStopping) {
      Record.Builder message = template.toBuilder();
      message
          .getAccessExecutedBuilder()
          .setExchange(exchange + Long.toString(serial.incrementAndGet(), Character.MAX_RADIX));
      LedgerRecord record = LedgerRecord.fromMessage(message.build());
      long began = System.nanoTime();
      Submitted result = write(client, record);
      long micros = (System.nanoTime() - began) / 1000;
      if (result.verdict().bits() != 0) {
        throw new IllegalStateException("leaf " + result.leaf() + " has " + result.verdict());
      }
      long ended = ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now());
      lines.append(context).append(' ').append(ended).append(' ').append(micros).append('\n');
    }
    return lines.toString();
  }

  private Submitted write(MunimentClient client, LedgerRecord record) {
    return switch (mode) {
      case "commit" -> client.submit(record, Confirmation.COMMIT);
      case "receipt" -> client.submit(record, Confirmation.RECEIPT);
      case "permit" -> client.permit(record, Confirmation.COMMIT).submitted();
      default -> throw new IllegalArgumentException("unknown mode " + mode);
    };
  }
}
