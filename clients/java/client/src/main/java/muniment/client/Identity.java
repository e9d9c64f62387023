package muniment.client;

import static java.util.stream.Collectors.toUnmodifiableList;

import java.net.Socket;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.stream.Stream;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.X509ExtendedKeyManager;

/** The client's certificate chain and its matching key, presented to every member. */
final class Identity extends X509ExtendedKeyManager {
  private static final String ALIAS = "client";

  private final List<X509Certificate> chain;
  private final PrivateKey key;
  private final SpiffeId id;

  private Identity(List<X509Certificate> chain, PrivateKey key, String source) {
    this.chain = chain;
    this.key = key;
    try {
      id = SpiffeId.of(chain.get(0));
    } catch (CertificateException e) {
      throw new ConfigurationException(source + ": " + e.getMessage());
    }
    if (!matches(chain.get(0), key)) {
      throw new ConfigurationException(source + ": the key does not match the first certificate");
    }
  }

  static Identity read(Path certificate, Path key) {
    return new Identity(
        Pem.read(certificate).certificates(),
        Pem.read(key).privateKey(),
        certificate + " and " + key);
  }

  static Identity of(Pem pem) {
    return new Identity(pem.certificates(), pem.privateKey(), pem.source());
  }

  static Identity read(KeyStore store, String alias, char[] password) {
    String source = "key store entry " + alias;
    try {
      if (!(store.getKey(alias, password) instanceof PrivateKey key)) {
        throw new ConfigurationException(source + " is missing, or is not a private key");
      }
      return new Identity(
          Stream.of(store.getCertificateChain(alias))
              .map(X509Certificate.class::cast)
              .collect(toUnmodifiableList()),
          key,
          source);
    } catch (GeneralSecurityException e) {
      throw new ConfigurationException("cannot read " + source, e);
    }
  }

  String trustDomain() {
    return id.trustDomain();
  }

  List<String> scope() {
    return id.scope();
  }

  /** Returns whether this is the certificate of a bureau without a member. */
  boolean isOutside() {
    return id.role().equals("outside");
  }

  private static boolean matches(X509Certificate certificate, PrivateKey key) {
    String algorithm =
        switch (key.getAlgorithm()) {
          case "EC" -> "SHA256withECDSA";
          case "RSA" -> "SHA256withRSA";
          default -> key.getAlgorithm();
        };
    try {
      byte[] message = certificate.getSignature();
      Signature signer = Signature.getInstance(algorithm);
      signer.initSign(key);
      signer.update(message);
      Signature verifier = Signature.getInstance(algorithm);
      verifier.initVerify(certificate.getPublicKey());
      verifier.update(message);
      return verifier.verify(signer.sign());
    } catch (GeneralSecurityException e) {
      return false;
    }
  }

  @Override
  public String chooseEngineClientAlias(String[] keyTypes, Principal[] issuers, SSLEngine engine) {
    return List.of(keyTypes).contains(chain.get(0).getPublicKey().getAlgorithm()) ? ALIAS : null;
  }

  @Override
  public String chooseClientAlias(String[] keyTypes, Principal[] issuers, Socket socket) {
    return chooseEngineClientAlias(keyTypes, issuers, null);
  }

  @Override
  public String[] getClientAliases(String keyType, Principal[] issuers) {
    return new String[] {ALIAS};
  }

  @Override
  public X509Certificate[] getCertificateChain(String alias) {
    return chain.toArray(X509Certificate[]::new);
  }

  @Override
  public PrivateKey getPrivateKey(String alias) {
    return key;
  }

  @Override
  public String chooseServerAlias(String keyType, Principal[] issuers, Socket socket) {
    return null;
  }

  @Override
  public String[] getServerAliases(String keyType, Principal[] issuers) {
    return null;
  }
}
