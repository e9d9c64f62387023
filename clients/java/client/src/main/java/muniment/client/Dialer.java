package muniment.client;

import io.grpc.ManagedChannel;
import io.grpc.netty.shaded.io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContext;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContextBuilder;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslProvider;
import java.security.KeyStore;
import java.security.Security;
import java.security.cert.X509Certificate;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Opens connections. Each one reads the credentials and resolves the host name again. */
final class Dialer {
  /** The key of the CA for the trust domain of the client's own certificate. */
  static final String OWN_DOMAIN = "";

  private static final Logger LOG = LoggerFactory.getLogger(Dialer.class);
  private static final int KEEPALIVE_SECONDS = 10;
  private static final int RESPONSE_BYTES_MAX = (4 << 20) + (64 << 10);

  private final String trustDomain;
  private final Reloading<Identity> identity;
  private final Map<String, Reloading<List<X509Certificate>>> authorities = new HashMap<>();

  Dialer(Supplier<Identity> identities, Map<String, Supplier<List<X509Certificate>>> roots) {
    trustDomain = identities.get().trustDomain();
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

  /** Starts to connect. */
  Connection dial(Member member) {
    NodeTrust trust = new NodeTrust(authorities);
    ManagedChannel channel =
        NettyChannelBuilder.forTarget(
                "dns:///" + member.address().replace("[", "%5B").replace("]", "%5D"))
            .sslContext(tls(trust))
            .proxyDetector(address -> null)
            .disableServiceConfigLookUp()
            .disableRetry()
            .keepAliveTime(KEEPALIVE_SECONDS, TimeUnit.SECONDS)
            .keepAliveTimeout(KEEPALIVE_SECONDS, TimeUnit.SECONDS)
            .keepAliveWithoutCalls(true)
            .maxInboundMessageSize(RESPONSE_BYTES_MAX)
            .directExecutor()
            .build();
    channel.getState(true);
    return new Connection(member, channel, () -> trustDomain.equals(trust.peerDomain()));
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

  private Identity requireSameDomain(Identity next) {
    if (!next.trustDomain().equals(trustDomain)) {
      throw new ConfigurationException(
          "the new certificate is for trust domain " + next.trustDomain() + ", not " + trustDomain);
    }
    return next;
  }
}
