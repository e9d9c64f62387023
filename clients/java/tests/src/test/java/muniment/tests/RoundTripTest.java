package muniment.tests;

import static muniment.tests.Support.access;
import static muniment.tests.Support.await;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.ByteString;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import muniment.client.MunimentClient;
import muniment.client.Query;
import muniment.client.RecordWriter;
import muniment.v1.Proof.GetReceiptResponse;
import muniment.v1.VerdictOuterClass.Kind;
import muniment.verifier.Receipt;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A writer does not spend a round trip or a disk flush on each record or checkpoint. */
final class RoundTripTest {
  private static final int RECORDS = 20;

  /** By leaf. Each has another checkpoint. */
  private final Map<Long, Receipt> receipts = new ConcurrentHashMap<>();

  private final AtomicInteger arrived = new AtomicInteger();

  /**
   * The first result arrives alone, and the others while the writer waits for its receipt. The
   * proxy then returns no receipt and no proof until the writer has asked for all of them.
   */
  @Test
  void waitingResultsAreProvenTogether(@TempDir Path directory) throws Exception {
    Path state = directory.resolve("state");
    try (Ledger ledger = Ledger.ofOne(directory.resolve("ledger"));
        Proxy proxy = new Proxy(ledger);
        MunimentClient direct = ledger.client("hefei").build();
        MunimentClient client =
            ledger
                .client("hefei")
                .endpoints(proxy.endpoints())
                .stateDirectory(state)
                .interceptors(new CountResults())
                .build()) {
      holdResponses(proxy);
      List<CompletableFuture<String>> pins = new ArrayList<>();
      long leaf = direct.submit(access()).leaf();
      try (RecordWriter writer = client.writer()) {
        for (int i = 0; i < RECORDS; i++) {
          pins.add(writer.submit(access()).thenApply(written -> pinned(state)));
          Query next = Query.all().kinds(Kind.KIND_ACCESS_EXECUTED).fromLeaf(leaf + 1);
          await("the record", () -> direct.list(next).findAny().isPresent());
          leaf = direct.list(next).findFirst().orElseThrow().leaf().index();
          receipts.put(leaf, direct.receipt(leaf));
        }
      }
      assertEquals(RECORDS, proxy.calls("GetReceipt"));
      assertEquals(RECORDS - 1, proxy.calls("GetConsistencyProof"));
      String last = receipts.get(leaf).checkpoint().note().toStringUtf8();
      pins.subList(1, RECORDS).forEach(pin -> assertEquals(last, pin.join()));
    }
  }

  private void holdResponses(Proxy proxy) {
    AtomicInteger results = new AtomicInteger();
    proxy.responses.put(
        "SubmitStream",
        response -> {
          boolean isFirst = results.getAndIncrement() == 0;
          hold(() -> isFirst ? receipts.size() == RECORDS : proxy.calls("GetReceipt") > 0);
          return response;
        });
    UnaryOperator<byte[]> earliest =
        Proxy.edit(
            GetReceiptResponse.parser(),
            response -> {
              String index =
                  response.getReceipt().toStringUtf8().split("\nindex ")[1].split("\n")[0];
              byte[] text = receipts.get(Long.parseLong(index)).toByteArray();
              // Without the offered proofs, the writer must ask for every one.
              return response.toBuilder()
                  .setReceipt(ByteString.copyFrom(text))
                  .clearConsistency()
                  .build();
            });
    AtomicInteger proven = new AtomicInteger();
    proxy.responses.put(
        "GetReceipt",
        response -> {
          boolean isFirst = proven.getAndIncrement() == 0;
          hold(() -> RECORDS == (isFirst ? arrived.get() : proxy.calls("GetReceipt")));
          return earliest.apply(response);
        });
    proxy.responses.put(
        "GetConsistencyProof",
        response -> {
          hold(() -> proxy.calls("GetConsistencyProof") >= RECORDS - 1);
          return response;
        });
  }

  private static void hold(BooleanSupplier until) {
    try {
      await("the writer's next calls", until);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  private static String pinned(Path state) {
    try (var files = Files.newDirectoryStream(state, "?*.checkpoint")) {
      return Files.readString(files.iterator().next());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private final class CountResults implements ClientInterceptor {
    @Override
    public <Q, T> ClientCall<Q, T> interceptCall(
        MethodDescriptor<Q, T> method, CallOptions options, Channel next) {
      ClientCall<Q, T> call = next.newCall(method, options);
      if (!"SubmitStream".equals(method.getBareMethodName())) {
        return call;
      }
      return new SimpleForwardingClientCall<>(call) {
        @Override
        public void start(Listener<T> listener, Metadata headers) {
          super.start(
              new SimpleForwardingClientCallListener<>(listener) {
                @Override
                public void onMessage(T message) {
                  super.onMessage(message);
                  arrived.incrementAndGet();
                }
              },
              headers);
        }
      };
    }
  }
}
