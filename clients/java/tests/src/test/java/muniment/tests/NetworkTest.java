package muniment.tests;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static muniment.tests.Support.PATIENCE;
import static muniment.tests.Support.access;
import static muniment.tests.Support.accesses;
import static muniment.tests.Support.assertWrittenOnce;
import static muniment.tests.Support.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import muniment.client.Entry;
import muniment.client.MunimentClient;
import muniment.client.OutcomeUnknownException;
import muniment.client.Query;
import muniment.client.RecordWriter;
import muniment.client.UnavailableException;
import muniment.client.records.LedgerRecord;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Connections that are idle, silent or moved. These tests mostly wait. */
@Execution(ExecutionMode.CONCURRENT)
final class NetworkTest extends OneLedger {
  @Test
  void anIdleConnectionSurvivesKeepalive() throws Exception {
    try (Relay relay = new Relay(ledger.address("hefei"));
        MunimentClient client =
            ledger.client("hefei").endpoints(List.of(relay.address())).build()) {
      client.submit(access());
      int connections = relay.connections.get();
      // Servers that object to pings close the connection at the third.
      for (int ping = 0; ping < 4; ping++) {
        Thread.sleep(2000);
        long bytes = relay.bytesFromClients.get();
        await("a ping", () -> relay.bytesFromClients.get() > bytes);
      }
      assertTrue(client.submit(access()).isProven());
      assertEquals(connections, relay.connections.get());
    }
  }

  @Test
  void aSilentServerEndsEveryCallAtItsDeadline() throws Exception {
    Duration deadline = Duration.ofSeconds(2);
    try (Relay relay = new Relay(ledger.address("hefei"));
        MunimentClient patient =
            ledger.client("hefei").endpoints(List.of(relay.address())).build()) {
      patient.submit(access());
      relay.silent = true;
      MunimentClient client = patient.withDeadline(deadline);
      // The first call is sent over the open connection. The others never complete a handshake.
      assertEndsAt(deadline, OutcomeUnknownException.class, () -> client.submit(access()));
      assertEndsAt(deadline, UnavailableException.class, () -> client.submitBatch(accesses(2)));
      assertEndsAt(deadline, UnavailableException.class, () -> client.get(0));
      assertEndsAt(
          deadline, UnavailableException.class, () -> client.watch(Query.all()).poll(PATIENCE));
      assertEndsAt(
          deadline,
          UnavailableException.class,
          () -> {
            try (RecordWriter writer = client.writer()) {
              writer.submit(access());
            }
          });
    }
  }

  private static void assertEndsAt(
      Duration deadline, Class<? extends Exception> error, Executable call) {
    long began = System.nanoTime();
    assertThrows(error, call);
    Duration took = Duration.ofNanos(System.nanoTime() - began);
    assertTrue(
        took.compareTo(deadline) >= 0 && took.compareTo(deadline.plusSeconds(20)) < 0,
        took::toString);
  }

  @Test
  void aHangingMemberDoesNotUseUpTheDeadline() throws Exception {
    try (Relay hanging = new Relay(ledger.address("hefei"));
        MunimentClient client =
            ledger
                .client("hefei")
                .endpoints(List.of(hanging.address(), ledger.address("hefei")))
                .build()) {
      client.submit(access());
      hanging.silent = true;
      LedgerRecord record = access();
      assertWrittenOnce(client, record, client.submit(record).leaf());
    }
  }

  @Test
  void cancellingAFutureFreesItsThread() throws Exception {
    ExecutorService thread = Executors.newSingleThreadExecutor();
    try (Relay relay = new Relay(ledger.address("hefei"));
        MunimentClient client =
            ledger
                .client("hefei")
                .endpoints(List.of(relay.address()))
                .executor(thread)
                .deadline(Duration.ofDays(1))
                .build()) {
      relay.silent = true;
      CompletableFuture<Entry> call = client.getAsync(0);
      await("the call to start", () -> relay.connections.get() > 0);
      call.cancel(true);
      assertEquals("free", thread.submit(() -> "free").get());
    } finally {
      thread.shutdownNow();
    }
  }

  @Test
  void aSecondAddressIsTriedWhileTheFirstIsSilent() throws Exception {
    Hosts.set("twice.test", "127.0.0.1", "127.0.0.2");
    try (Relay first = new Relay(ledger.address("hefei"));
        Relay second = new Relay("127.0.0.2", first.port(), ledger.address("hefei"));
        MunimentClient client =
            ledger.client("hefei").endpoints(List.of("twice.test:" + first.port())).build()) {
      first.silent = true;
      assertTrue(client.submit(access()).isProven());
      assertTrue(first.connections.get() > 0 && second.connections.get() > 0);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "muniment, muniment",
    "hefei.test, hefei.test",
    "root.test., root.test",
    "127.0.0.1,"
  })
  void theServerNameIsTheEndpointsHost(String host, String name) throws Exception {
    Hosts.set(host, "127.0.0.1");
    try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"));
        MunimentClient client =
            ledger.client("hefei").endpoints(List.of(host + ":" + server.getLocalPort())).build()) {
      server.setSoTimeout((int) PATIENCE.toMillis());
      client.getAsync(0);

      String hello = firstHello(server);
      if (name == null) {
        assertFalse(hello.contains(host));
      } else {
        assertTrue(hello.contains("\0\0" + (char) name.length() + name));
      }
    }
  }

  /** On a busy machine, a dial can time out before it sends a byte. The client then dials again. */
  private static String firstHello(ServerSocket server) throws IOException {
    while (true) {
      try (Socket socket = server.accept()) {
        DataInputStream input = new DataInputStream(socket.getInputStream());
        byte[] typeAndVersion = input.readNBytes(3);
        if (typeAndVersion.length > 0) {
          return new String(input.readNBytes(input.readUnsignedShort()), ISO_8859_1);
        }
      }
    }
  }

  @Test
  void aHostNameIsResolvedAgainAfterAFailure() throws Exception {
    Hosts.set("member.test", "127.0.0.1");
    Relay before = new Relay(ledger.address("hefei"));
    try (Relay after = new Relay("127.0.0.2", before.port(), ledger.address("hefei"));
        MunimentClient client =
            ledger.client("hefei").endpoints(List.of("member.test:" + before.port())).build()) {
      try (before) {
        client.submit(access());
        assertEquals(0, after.connections.get());
        Hosts.set("member.test", "127.0.0.2");
      }
      assertTrue(client.submit(access()).isProven());
      assertTrue(after.connections.get() > 0);
    }
  }
}
