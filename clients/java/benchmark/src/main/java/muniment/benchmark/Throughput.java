package muniment.benchmark;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import muniment.client.Confirmation;
import muniment.client.MunimentClient;
import muniment.client.records.AccessExecuted;
import muniment.client.records.AccessOutcome;
import muniment.client.records.Actor;
import muniment.client.records.LedgerRecord;
import muniment.client.records.Side;

/** Submits batches of access records from several threads, and samples the memory in use. */
final class Throughput {
  private static final int WORKERS = 8;
  private static final int BATCH = 256;
  private static final int RECORD_BYTES = 512;

  /** The bytes that the client adds: schema version, ledger id and submitter. */
  private static final int ADDED_BYTES = 2 + 34 + 2;

  private static final int ITEM_LENGTH = 48;
  private static final String PARTY = "uscc:91350100M000100Y43";
  private static final Actor ACTOR = Actor.ofSystem("system:muniment-bench");
  private static final byte[] REQUEST_DIGEST = "Q".repeat(32).getBytes(US_ASCII);
  private static final byte[] RESPONSE_DIGEST = "R".repeat(32).getBytes(US_ASCII);

  private final MunimentClient client;
  private final String prefix =
      "bench-" + HexFormat.of().toHexDigits(new Random().nextLong()) + "-";
  private final AtomicLong serial = new AtomicLong();
  private final StringBuilder heap = new StringBuilder("heap_kib");
  private final StringBuilder resident = new StringBuilder("resident_kib");
  private List<String> items = List.of();

  Throughput(MunimentClient client) {
    this.client = client;
    for (int padding = 3;
        next().toMessage().getSerializedSize() + ADDED_BYTES < RECORD_BYTES;
        padding++) {
      items = items(padding);
    }
  }

  void run(long records) throws IOException, InterruptedException, ExecutionException {
    ExecutorService workers = Executors.newFixedThreadPool(WORKERS);
    try {
      submit(workers, records / 10);
      long nanos = submit(workers, records / 2) + submit(workers, records - records / 2);
      System.out.println("records_per_second " + Math.round(records * 1e9 / nanos));
      System.out.println(heap);
      System.out.println(resident);
    } finally {
      workers.shutdownNow();
    }
  }

  /** Returns how long the records took, and samples the memory afterwards. */
  private long submit(ExecutorService workers, long records)
      throws IOException, InterruptedException, ExecutionException {
    AtomicLong left = new AtomicLong(records);
    Callable<Void> worker =
        () -> {
          for (long count = left.getAndAdd(-BATCH); count > 0; count = left.getAndAdd(-BATCH)) {
            List<LedgerRecord> batch =
                Stream.generate(this::next).limit(Math.min(count, BATCH)).toList();
            client.submitBatch(batch, Confirmation.COMMIT);
          }
          return null;
        };
    long began = System.nanoTime();
    for (Future<Void> done : workers.invokeAll(Collections.nCopies(WORKERS, worker))) {
      done.get();
    }
    long nanos = System.nanoTime() - began;
    sampleMemory();
    return nanos;
  }

  private void sampleMemory() throws IOException {
    System.gc();
    heap.append(' ')
        .append(ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed() / 1024);
    for (String line : Files.readAllLines(Path.of("/proc/self/status"))) {
      if (line.startsWith("VmRSS:")) {
        resident.append(' ').append(line.replaceAll("\\D", ""));
      }
    }
  }

  private LedgerRecord next() {
    AccessExecuted access =
        AccessExecuted.builder()
            .side(Side.PROVIDER)
            .exchange(prefix + HexFormat.of().toHexDigits(serial.getAndIncrement()))
            .provider(PARTY)
            .consumer(PARTY)
            .dataSet("catalogue:307009001/15")
            .outcome(AccessOutcome.SUCCEEDED)
            .rows(1)
            .items(items)
            .requestDigest(REQUEST_DIGEST)
            .responseDigest(RESPONSE_DIGEST)
            .build();
    return LedgerRecord.builder(access)
        .region("gbt2260:340100")
        .actor(ACTOR)
        .occurredAt(Instant.now())
        .build();
  }

  /** Returns items that have this many characters together. */
  private static List<String> items(int characters) {
    List<String> items = new ArrayList<>();
    for (int left = characters; left > 0; ) {
      int length = left < ITEM_LENGTH + 8 ? left : ITEM_LENGTH;
      items.add(String.format(Locale.ROOT, "%03d", items.size()) + "i".repeat(length - 3));
      left -= length;
    }
    return items;
  }
}
