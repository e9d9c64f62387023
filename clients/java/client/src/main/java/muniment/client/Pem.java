package muniment.client;

import java.io.IOException;
import java.io.StringReader;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.cert.X509CertificateHolder;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.openssl.PEMEncryptedKeyPair;
import org.bouncycastle.openssl.PEMKeyPair;
import org.bouncycastle.openssl.PEMParser;
import org.bouncycastle.openssl.jcajce.JcaPEMKeyConverter;
import org.bouncycastle.pkcs.PKCS8EncryptedPrivateKeyInfo;

/** A PEM text with certificates and private keys (PKCS #8, SEC1, PKCS #1). */
final class Pem {
  /** What errors call the text. */
  private final String source;

  private final List<Object> objects = new ArrayList<>();

  private Pem(String source, String text) {
    this.source = source;
    try (PEMParser parser = new PEMParser(new StringReader(text))) {
      for (Object object = parser.readObject(); object != null; object = parser.readObject()) {
        objects.add(object);
      }
    } catch (IOException | IllegalArgumentException | IllegalStateException e) {
      throw new ConfigurationException(source + " is not valid PEM", e);
    }
  }

  static Pem read(Path file) {
    return new Pem(file.toString(), TextFiles.read(file));
  }

  /** Asks the application for the text. */
  static Pem from(String source, Supplier<String> supplier) {
    String text;
    try {
      text = Objects.requireNonNull(supplier.get(), "the supplier returned null");
    } catch (RuntimeException e) {
      throw new ConfigurationException("cannot get " + source, e);
    }
    // The parser skips a line that is indented or has a byte order mark.
    return new Pem(source, text.replace("\ufeff", "").replaceAll("(?m)^[ \t]+", ""));
  }

  String source() {
    return source;
  }

  List<X509Certificate> certificates() {
    List<X509Certificate> found = new ArrayList<>();
    for (Object object : objects) {
      if (object instanceof X509CertificateHolder holder) {
        try {
          found.add(new JcaX509CertificateConverter().getCertificate(holder));
        } catch (CertificateException e) {
          throw new ConfigurationException(source + " has an invalid certificate", e);
        }
      }
    }
    if (found.isEmpty()) {
      throw invalid("no certificate found: expected -----BEGIN CERTIFICATE-----");
    }
    return List.copyOf(found);
  }

  PrivateKey privateKey() {
    try {
      return new JcaPEMKeyConverter().getPrivateKey(privateKeyInfo());
    } catch (IOException e) {
      throw new ConfigurationException(source + " has an unsupported key", e);
    }
  }

  PrivateKeyInfo privateKeyInfo() {
    for (Object object : objects) {
      if (object instanceof PrivateKeyInfo key) {
        return key;
      } else if (object instanceof PEMKeyPair pair) {
        return pair.getPrivateKeyInfo();
      } else if (object instanceof PEMEncryptedKeyPair
          || object instanceof PKCS8EncryptedPrivateKeyInfo) {
        throw invalid("the key is encrypted: decrypt it, or use a KeyStore");
      }
    }
    throw invalid("no private key found: expected -----BEGIN PRIVATE KEY-----");
  }

  ConfigurationException invalid(String problem) {
    return new ConfigurationException(source + ": " + problem);
  }
}
