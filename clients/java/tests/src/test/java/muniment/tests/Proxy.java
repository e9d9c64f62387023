package muniment.tests;

import com.google.protobuf.Any;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import com.google.rpc.ErrorInfo;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Grpc;
import io.grpc.HandlerRegistry;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerMethodDefinition;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import io.grpc.TlsServerCredentials;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.StatusProto;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import muniment.client.Reason;
import muniment.v1.Proof.ConsistencyPath;
import muniment.v1.Proof.GetReceiptResponse;
import muniment.v1.Submit.SubmitEachResponse;

/**
 * A gRPC proxy in front of Hefei's member that can change messages, or drop them by returning null.
 * It ends TLS. For faults of the connection itself, use {@link Relay}.
 */
final class Proxy implements AutoCloseable {
  final Map<String, UnaryOperator<byte[]>> requests = new ConcurrentHashMap<>();
  final Map<String, UnaryOperator<byte[]>> responses = new ConcurrentHashMap<>();

  /** Ends the next call of a method with this error, without forwarding it. */
  final Map<String, StatusRuntimeException> refusals = new ConcurrentHashMap<>();

  /** If set, ends every new call with this error. */
  volatile StatusRuntimeException refusesAll;

  /** Ends a call whose response was dropped. If null, the call hangs. */
  volatile Status afterDrop;

  final ManagedChannel upstream;
  private final Queue<String> calls = new ConcurrentLinkedQueue<>();
  private final Server server;

  Proxy(Ledger ledger) throws IOException {
    this(ledger, ledger.file("hefei/node.pem"), ledger.file("hefei/node.key"));
  }

  Proxy(Ledger ledger, Path certificate, Path key) throws IOException {
    var credentials =
        TlsChannelCredentials.newBuilder()
            .keyManager(
                ledger.file("hefei/client.pem").toFile(), ledger.file("hefei/client.key").toFile())
            .trustManager(ledger.file("hefei/ca.pem").toFile())
            .build();
    upstream = Grpc.newChannelBuilder(ledger.address("hefei"), credentials).build();
    server =
        NettyServerBuilder.forAddress(
                new InetSocketAddress("127.0.0.1", 0),
                TlsServerCredentials.create(certificate.toFile(), key.toFile()))
            .permitKeepAliveTime(1, TimeUnit.SECONDS)
            .permitKeepAliveWithoutCalls(true)
            .fallbackHandlerRegistry(new Registry())
            .build()
            .start();
  }

  /** Returns a change of a message's bytes that makes this change to the decoded message. */
  static <M extends Message> UnaryOperator<byte[]> edit(Parser<M> parser, UnaryOperator<M> change) {
    return message -> {
      try {
        return change.apply(parser.parseFrom(message)).toByteArray();
      } catch (InvalidProtocolBufferException e) {
        throw new UncheckedIOException(e);
      }
    };
  }

  /** Returns an error as a member sends it. */
  static StatusRuntimeException refusal(
      Status.Code code, Reason reason, Map<String, String> metadata) {
    ErrorInfo info =
        ErrorInfo.newBuilder()
            .setDomain("muniment")
            .setReason(reason.name())
            .putAllMetadata(metadata)
            .build();
    return StatusProto.toStatusRuntimeException(
        com.google.rpc.Status.newBuilder()
            .setCode(code.value())
            .addDetails(Any.pack(info))
            .build());
  }

  /** Replaces the consistency proofs that come with each receipt. */
  void editOfferedProofs(UnaryOperator<List<ConsistencyPath>> change) {
    responses.put(
        "SubmitEach",
        edit(
            SubmitEachResponse.parser(),
            response ->
                response.toBuilder()
                    .clearConsistency()
                    .addAllConsistency(change.apply(response.getConsistencyList()))
                    .build()));
    responses.put(
        "GetReceipt",
        edit(
            GetReceiptResponse.parser(),
            response ->
                response.toBuilder()
                    .clearConsistency()
                    .addAllConsistency(change.apply(response.getConsistencyList()))
                    .build()));
  }

  List<String> endpoints() {
    return List.of("127.0.0.1:" + server.getPort());
  }

  long calls(String method) {
    return calls.stream().filter(method::equals).count();
  }

  @Override
  public void close() {
    server.shutdownNow();
    upstream.shutdownNow();
  }

  private ServerCall.Listener<byte[]> forward(ServerCall<byte[], byte[]> front, Metadata headers) {
    String method = front.getMethodDescriptor().getBareMethodName();
    calls.add(method);
    StatusRuntimeException refusal = refusesAll;
    if (refusal == null) {
      refusal = refusals.remove(method);
    }
    if (refusal != null) {
      Metadata trailers = new Metadata();
      trailers.merge(refusal.getTrailers());
      front.close(refusal.getStatus(), trailers);
      return new ServerCall.Listener<>() {};
    }
    ClientCall<byte[], byte[]> back =
        upstream.newCall(front.getMethodDescriptor(), CallOptions.DEFAULT.withWaitForReady());
    front.sendHeaders(new Metadata());
    back.start(
        new ClientCall.Listener<>() {
          private boolean dropped;

          @Override
          public void onMessage(byte[] message) {
            byte[] changed =
                responses.getOrDefault(method, UnaryOperator.identity()).apply(message);
            dropped |= changed == null;
            if (!dropped) {
              front.sendMessage(changed);
            }
          }

          @Override
          public void onClose(Status status, Metadata trailers) {
            if (!dropped) {
              front.close(status, trailers);
            } else if (afterDrop != null) {
              front.close(afterDrop, new Metadata());
            }
          }
        },
        new Metadata());
    back.request(Integer.MAX_VALUE);
    front.request(Integer.MAX_VALUE);
    return new ServerCall.Listener<>() {
      @Override
      public void onMessage(byte[] message) {
        byte[] changed = requests.getOrDefault(method, UnaryOperator.identity()).apply(message);
        if (changed != null) {
          back.sendMessage(changed);
        }
      }

      @Override
      public void onHalfClose() {
        back.halfClose();
      }

      @Override
      public void onCancel() {
        back.cancel("the client cancelled", null);
      }
    };
  }

  private final class Registry extends HandlerRegistry {
    @Override
    public ServerMethodDefinition<?, ?> lookupMethod(String name, String authority) {
      MethodDescriptor<byte[], byte[]> method =
          MethodDescriptor.newBuilder(new Bytes(), new Bytes())
              .setType(MethodDescriptor.MethodType.UNKNOWN)
              .setFullMethodName(name)
              .build();
      return ServerMethodDefinition.create(method, Proxy.this::forward);
    }
  }

  private static final class Bytes implements MethodDescriptor.Marshaller<byte[]> {
    @Override
    public InputStream stream(byte[] message) {
      return new ByteArrayInputStream(message);
    }

    @Override
    public byte[] parse(InputStream stream) {
      try {
        return stream.readAllBytes();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
