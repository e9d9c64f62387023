package muniment.client;

import io.grpc.ClientInterceptor;
import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import io.grpc.netty.shaded.io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContext;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContextBuilder;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslProvider;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.security.KeyStore;
import java.security.Security;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Opens connections. Each one reads the credentials and resolves the host name again. */
final class Dialer {
  /** The key of the CA for the trust domain of the client's own certificate. */
  static final String OWN_DOMAIN = "";

  /** How long the addresses of an endpoint have to accept a connection. */
  static final Duration DIAL_MAX = Duration.ofSeconds(5);

  /** How long one address has before the next one is tried beside it. */
  private static final Duration HEAD_START = Duration.ofMillis(300);

  private static final Logger LOG = LoggerFactory.getLogger(Dialer.class);
  private static final int KEEPALIVE_SECONDS = 10;
  private static final int RESPONSE_BYTES_MAX = (4 << 20) + (64 << 10);

  private final String trustDomain;
  private final boolean isOutsider;
  private final Reloading<Identity> identity;
  private final Map<String, Reloading<List<X509Certificate>>> authorities = new HashMap<>();
  private final List<ClientInterceptor> interceptors;

  Dialer(
      Supplier<Identity> identities,
      Map<String, Supplier<List<X509Certificate>>> roots,
      List<ClientInterceptor> interceptors) {
    this.interceptors = interceptors;
    Identity first = identities.get();
    trustDomain = first.trustDomain();
    isOutsider = first.isOutside();
    identity = new Reloading<>(() -> requireSameDomain(identities.get()));
    roots.forEach(
        (name, loader) -> {
          String domain = name.equals(OWN_DOMAIN) ? trustDomain : name;
          if (authorities.put(domain, new Reloading<>(loader)) != null) {
            throw new ConfigurationException("trust domain " + domain + " has two CAs: remove one");
          }
        });
    if ("-1".equals(Security.getProperty("networkaddress.cache.ttl"))) {
      LOG.warn(
          "This JVM caches host names forever: set networkaddress.cache.ttl to find members that"
              + " move");
    }
  }

  /**
   * Connects on another thread, because neither DNS nor the credentials' sources have a deadline.
   */
  CompletableFuture<Connection> dial(Member member) {
    CompletableFuture<Connection> dialled = new CompletableFuture<>();
    Runnable task =
        () -> {
          try {
            Connection connection = connect(member);
            if (!dialled.complete(connection)) {
              connection.channel().shutdownNow();
            }
          } catch (InterruptedException | RuntimeException | Error e) {
            dialled.completeExceptionally(e);
          }
        };
    Threads.daemon("muniment-dial", task).start();
    return dialled;
  }

  String trustDomain() {
    return trustDomain;
  }

  boolean isOutsider() {
    return isOutsider;
  }

  static UnavailableException timedOut(String endpoint) {
    return new UnavailableException(endpoint + " did not accept a connection in time", null);
  }

  /**
   * Returns the connection of the first address that accepts one. gRPC would try them in turn, and
   * wait for a silent one longer than a call can.
   */
  private Connection connect(Member member) throws InterruptedException {
    URI endpoint = URI.create("//" + member.address());
    Queue<InetAddress> untried = new ArrayDeque<>(resolve(endpoint));
    Deadline deadline = Deadlines.after(DIAL_MAX);
    BlockingQueue<Connection> settled = new LinkedBlockingQueue<>();
    List<Connection> open = new ArrayList<>();
    MunimentException failure = timedOut(member.address());
    try {
      do {
        if (!untried.isEmpty()) {
          Connection next = create(member, endpoint, untried.remove());
          open.add(next);
          next.open(() -> settled.add(next));
        }
        Deadline wait = untried.isEmpty() ? deadline : Deadlines.after(HEAD_START);
        Connection first = settled.poll(Deadlines.nanosLeft(wait), TimeUnit.NANOSECONDS);
        if (first != null) {
          open.remove(first);
          if (first.isReady()) {
            return first;
          }
          if (!(failure instanceof CertificateRefusedException)) {
            failure = first.failure(deadline);
          }
          first.channel().shutdownNow();
        }
      } while (!deadline.isExpired() && !(open.isEmpty() && untried.isEmpty()));
      throw failure;
    } finally {
      open.forEach(loser -> loser.channel().shutdownNow());
    }
  }

  private static List<InetAddress> resolve(URI endpoint) {
    try {
      return List.of(InetAddress.getAllByName(endpoint.getHost()));
    } catch (UnknownHostException e) {
      throw new UnavailableException(
          endpoint.getAuthority() + ": cannot resolve the host (" + e.getMessage() + ")", e);
    }
  }

  private Connection create(Member member, URI endpoint, InetAddress address) {
    Map<String, List<X509Certificate>> roots = new HashMap<>();
    authorities.forEach((domain, certificates) -> roots.put(domain, certificates.get()));
    NodeTrust trust = new NodeTrust(roots);
    ManagedChannel channel =
        NettyChannelBuilder.forAddress(new InetSocketAddress(address, endpoint.getPort()))
            .overrideAuthority(member.address())
            .sslContext(new ServerName(tls(trust), endpoint.getHost()))
            .disableRetry()
            .keepAliveTime(KEEPALIVE_SECONDS, TimeUnit.SECONDS)
            .keepAliveTimeout(KEEPALIVE_SECONDS, TimeUnit.SECONDS)
            .keepAliveWithoutCalls(true)
            .maxInboundMessageSize(RESPONSE_BYTES_MAX)
            .directExecutor()
            .build();
    return new Connection(member, channel, interceptors, trustDomain, trust::peerDomain);
  }

  /** Uses the JDK's TLS, which works with every key that a {@link KeyStore} can hold. */
  private SslContext tls(NodeTrust trust) {
    try {
      return GrpcSslContexts.configure(SslContextBuilder.forClient(), SslProvider.JDK)
          .protocols("TLSv1.3")
          .keyManager(identity.get())
          .trustManager(trust)
          .build();
    } catch (SSLException e) {
      throw new ConfigurationException("cannot set up TLS 1.3", e);
    }
  }

  /** Returns the names and prefixes in a department's certificate, or else none. */
  List<String> scope() {
    return identity.get().scope();
  }

  private Identity requireSameDomain(Identity next) {
    if (!next.trustDomain().equals(trustDomain)) {
      throw new ConfigurationException(
          "the new certificate is for trust domain " + next.trustDomain() + ", not " + trustDomain);
    }
    return next;
  }
}
