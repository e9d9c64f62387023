package muniment.client;

import java.io.IOException;
import java.io.StringReader;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.cert.X509CertificateHolder;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.openssl.PEMEncryptedKeyPair;
import org.bouncycastle.openssl.PEMKeyPair;
import org.bouncycastle.openssl.PEMParser;
import org.bouncycastle.openssl.jcajce.JcaPEMKeyConverter;
import org.bouncycastle.pkcs.PKCS8EncryptedPrivateKeyInfo;

/** Reads certificates and private keys (PKCS #8, SEC1, PKCS #1) from PEM files. */
final class Pem {
  private Pem() {}

  static List<X509Certificate> certificates(Path file) {
    List<X509Certificate> found = new ArrayList<>();
    for (Object object : objects(file)) {
      if (object instanceof X509CertificateHolder holder) {
        try {
          found.add(new JcaX509CertificateConverter().getCertificate(holder));
        } catch (CertificateException e) {
          throw new ConfigurationException(file + " has an invalid certificate", e);
        }
      }
    }
    if (found.isEmpty()) {
      throw new ConfigurationException(
          file, "no certificate found: expected -----BEGIN CERTIFICATE-----");
    }
    return List.copyOf(found);
  }

  static PrivateKey privateKey(Path file) {
    try {
      return new JcaPEMKeyConverter().getPrivateKey(privateKeyInfo(file));
    } catch (IOException e) {
      throw new ConfigurationException(file + " has an unsupported key", e);
    }
  }

  static PrivateKeyInfo privateKeyInfo(Path file) {
    for (Object object : objects(file)) {
      if (object instanceof PrivateKeyInfo key) {
        return key;
      } else if (object instanceof PEMKeyPair pair) {
        return pair.getPrivateKeyInfo();
      } else if (object instanceof PEMEncryptedKeyPair
          || object instanceof PKCS8EncryptedPrivateKeyInfo) {
        throw new ConfigurationException(
            file, "the key is encrypted: decrypt it, or use a KeyStore");
      }
    }
    throw new ConfigurationException(
        file, "no private key found: expected -----BEGIN PRIVATE KEY-----");
  }

  private static List<Object> objects(Path file) {
    try (PEMParser parser = new PEMParser(new StringReader(TextFiles.read(file)))) {
      List<Object> objects = new ArrayList<>();
      for (Object object = parser.readObject(); object != null; object = parser.readObject()) {
        objects.add(object);
      }
      return objects;
    } catch (IOException | IllegalArgumentException | IllegalStateException e) {
      throw new ConfigurationException(file + " is not valid PEM", e);
    }
  }
}
