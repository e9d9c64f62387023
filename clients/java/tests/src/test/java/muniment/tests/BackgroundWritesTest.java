package muniment.tests;

import static muniment.tests.Support.PATIENCE;
import static muniment.tests.Support.access;
import static muniment.tests.Support.accesses;
import static muniment.tests.Support.await;
import static muniment.tests.Support.failureOf;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.Context;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import muniment.client.MunimentClient;
import muniment.client.OutcomeUnknownException;
import muniment.client.RecordWriter;
import muniment.client.Submitted;
import muniment.client.UnavailableException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Writes on the client's threads: what closing does to them, and which context they have. */
final class BackgroundWritesTest extends OneLedger {
  /** Each kind of write is tried alone, since it could finish while closing waits for the other. */
  @ParameterizedTest
  @CsvSource({"100, 0", "0, 10", "100, 10"})
  void closingWaitsForAcceptedWritesDespiteAnInterrupt(int calls, int streamed) {
    CompletableFuture<Void> closing = new CompletableFuture<>();
    var builder = ledger.client("hefei").closeTimeout(PATIENCE);
    builder.taskDecorator(
        task ->
            () -> {
              closing.join();
              task.run();
            });
    MunimentClient client = builder.build();
    RecordWriter writer = client.writer();
    List<CompletableFuture<Submitted>> results = new ArrayList<>();
    accesses(calls).forEach(record -> results.add(client.submitAsync(record)));
    accesses(streamed).forEach(record -> results.add(writer.submit(record)));
    closing.complete(null);
    Thread.currentThread().interrupt();
    client.close();
    assertTrue(Thread.interrupted());
    results.forEach(result -> assertTrue(result.getNow(null).isProven()));
    assertThrows(IllegalStateException.class, () -> client.submitAsync(access()));
    assertThrows(IllegalStateException.class, () -> writer.submit(access()));
  }

  @Test
  void writesThatOutlastClosingSayWhetherTheyMayBeWritten() throws Exception {
    ExecutorService oneThread = Executors.newSingleThreadExecutor();
    try (Proxy proxy = new Proxy(ledger)) {
      CountDownLatch dropped = new CountDownLatch(2);
      for (String method : List.of("SubmitEach", "SubmitStream")) {
        proxy.responses.put(
            method,
            response -> {
              dropped.countDown();
              return null;
            });
      }
      var builder = ledger.client("hefei").endpoints(proxy.endpoints()).executor(oneThread);
      MunimentClient client = builder.closeTimeout(Duration.ofMillis(1)).build();
      var sent = client.submitAsync(access());
      var queued = client.submitAsync(access());
      var streamed = client.writer().submit(access());
      assertTrue(dropped.await(PATIENCE.toSeconds(), TimeUnit.SECONDS));
      client.close();
      assertInstanceOf(OutcomeUnknownException.class, failureOf(sent));
      assertInstanceOf(OutcomeUnknownException.class, failureOf(streamed));
      assertInstanceOf(UnavailableException.class, failureOf(queued));
    } finally {
      oneThread.shutdown();
    }
  }

  @Test
  void aWriteThatItsExecutorDroppedFailsAtClosing() {
    var builder = ledger.client("hefei").executor(task -> {}).closeTimeout(Duration.ZERO);
    MunimentClient client = builder.build();
    var dropped = client.submitAsync(access());
    client.close();
    assertTrue(dropped.isCompletedExceptionally());
  }

  @Test
  void aCallbackThatClosesTheClientDoesNotWaitForItself() throws Exception {
    List<Runnable> tasks = new ArrayList<>();
    var builder = ledger.client("hefei").executor(tasks::add).closeTimeout(Duration.ofDays(1));
    MunimentClient client = builder.build();
    var closed = client.submitAsync(access()).thenRun(client::close);
    CompletableFuture.runAsync(tasks.get(0));
    await("the client to close", closed::isDone);
    closed.join();
  }

  @Test
  void writesKeepTheCallersSpanButOutliveItsRequest() {
    Context.Key<String> grpcSpan = Context.key("span");
    ThreadLocal<String> threadSpan = new ThreadLocal<>();
    Set<String> seen = ConcurrentHashMap.newKeySet();
    ClientInterceptor tracer =
        new ClientInterceptor() {
          @Override
          public <Q, T> ClientCall<Q, T> interceptCall(
              MethodDescriptor<Q, T> method, CallOptions options, Channel next) {
            if (method.getBareMethodName().startsWith("Submit")) {
              seen.add(method.getBareMethodName() + " " + grpcSpan.get() + " " + threadSpan.get());
            }
            return next.newCall(method, options);
          }
        };
    var builder = ledger.client("hefei").interceptors(tracer);
    builder.taskDecorator(
        task -> {
          String span = threadSpan.get();
          return () -> {
            threadSpan.set(span);
            task.run();
          };
        });
    threadSpan.set("b");
    try (MunimentClient client = builder.build()) {
      Context.CancellableContext request = Context.ROOT.withValue(grpcSpan, "a").withCancellation();
      request.cancel(null);
      request.run(
          () -> {
            client.submitAsync(access()).join();
            client.writer().submit(access()).join();
          });
    }
    assertEquals(Set.of("SubmitEach a b", "SubmitStream a b"), seen);
  }
}
