package muniment.benchmark;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import muniment.client.MunimentClient;
import muniment.verifier.InvalidEvidenceException;
import muniment.verifier.ReceiptVerifier;
import muniment.verifier.TrustFile;

/** Measures the library's public API. {@code xtask/src/bench/README.md} has the method. */
public final class Benchmark {
  private static final int VERIFICATIONS = 2000;

  private Benchmark() {}

  /** Runs the command {@code throughput}, {@code verify} or {@code callers}. */
  public static void main(String[] args) throws Exception {
    if (args.length == 3 && args[0].equals("throughput")) {
      try (MunimentClient client = MunimentClient.builder().context(Path.of(args[1])).build()) {
        new Throughput(client).run(Long.parseLong(args[2]));
      }
    } else if (args.length == 3 && args[0].equals("verify")) {
      verify(
          ReceiptVerifier.of(TrustFile.read(Path.of(args[1]))),
          Files.readAllBytes(Path.of(args[2])));
    } else if (args.length > 3 && args[0].equals("callers")) {
      new Callers(args[2]).run(Path.of(args[1]), Arrays.asList(args).subList(3, args.length));
    } else {
      System.err.println(
          "usage: throughput CONTEXTS_FILE RECORDS | verify TRUST_FILE RECEIPT_FILE"
              + " | callers CONTEXTS_FILE commit|receipt|permit CONTEXT=WORKERS...");
      System.exit(2);
    }
  }

  private static void verify(ReceiptVerifier verifier, byte[] receipt)
      throws InvalidEvidenceException {
    for (int i = 0; i < 3 * VERIFICATIONS; i++) {
      verifier.verify(receipt);
    }
    long[] nanos = new long[VERIFICATIONS];
    for (int i = 0; i < VERIFICATIONS; i++) {
      long began = System.nanoTime();
      verifier.verify(receipt);
      nanos[i] = System.nanoTime() - began;
    }
    Arrays.sort(nanos);
    System.out.println("verify_microseconds " + nanos[VERIFICATIONS / 2] / 1000);
  }
}
