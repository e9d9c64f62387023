package muniment.client;

import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;
import javax.net.ssl.X509TrustManager;

/**
 * Accepts one connection's server if its SPIFFE id names a node, and that trust domain's own CA
 * issued it. Host names are ignored, and no bureau's CA can vouch for another bureau's nodes.
 */
final class NodeTrust extends X509ExtendedTrustManager {
  private final Map<String, List<X509Certificate>> authorities;
  private volatile String peerDomain;

  NodeTrust(Map<String, List<X509Certificate>> authorities) {
    this.authorities = authorities;
  }

  /** Returns the trust domain of the server that was accepted. */
  String peerDomain() {
    return peerDomain;
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String authType)
      throws CertificateException {
    SpiffeId id = SpiffeId.of(chain[0]);
    if (!id.role().equals("node")) {
      throw new CertificateException(
          "the server's certificate has the role " + id.role() + ", not node");
    }
    List<X509Certificate> roots = authorities.get(id.trustDomain());
    if (roots == null) {
      throw new CertificateException(
          "no CA is configured for the server's trust domain " + id.trustDomain());
    }
    try {
      KeyStore store = KeyStore.getInstance("PKCS12");
      store.load(null, null);
      for (X509Certificate root : roots) {
        store.setCertificateEntry("ca" + store.size(), root);
      }
      TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
      factory.init(store);
      ((X509TrustManager) factory.getTrustManagers()[0]).checkServerTrusted(chain, authType);
    } catch (GeneralSecurityException | IOException e) {
      throw new CertificateException(
          "the server's certificate is not valid under the CA of "
              + id.trustDomain()
              + ": "
              + e.getMessage(),
          e);
    }
    peerDomain = id.trustDomain();
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String authType, Socket socket)
      throws CertificateException {
    checkServerTrusted(chain, authType);
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
      throws CertificateException {
    checkServerTrusted(chain, authType);
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String authType)
      throws CertificateException {
    throw new CertificateException("a client accepts no connections");
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String authType, Socket socket)
      throws CertificateException {
    checkClientTrusted(chain, authType);
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
      throws CertificateException {
    checkClientTrusted(chain, authType);
  }

  @Override
  public X509Certificate[] getAcceptedIssuers() {
    return new X509Certificate[0];
  }
}
