package muniment.client;

import io.grpc.netty.shaded.io.netty.handler.ssl.DelegatingSslContext;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContext;
import java.util.List;
import java.util.regex.Pattern;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;

/**
 * Sends an endpoint's host as the TLS server name, so that a proxy can route by it. The JDK alone
 * leaves out a name without a dot. RFC 6066 allows neither an IP address nor a trailing dot.
 */
final class ServerName extends DelegatingSslContext {
  private static final Pattern IP_ADDRESS = Pattern.compile("[0-9.]+|\\[.*");

  private final String host;

  ServerName(SslContext tls, String host) {
    super(tls);
    this.host = host.endsWith(".") ? host.substring(0, host.length() - 1) : host;
  }

  @Override
  protected void initEngine(SSLEngine engine) {
    SSLParameters parameters = engine.getSSLParameters();
    parameters.setServerNames(
        IP_ADDRESS.matcher(host).matches() ? List.of() : List.of(new SNIHostName(host)));
    engine.setSSLParameters(parameters);
  }
}
