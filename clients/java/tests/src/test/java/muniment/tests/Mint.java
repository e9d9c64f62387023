package muniment.tests;

import java.io.IOException;
import java.io.InputStream;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.Random;
import javax.security.auth.x500.X500Principal;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.openssl.PEMParser;
import org.bouncycastle.openssl.jcajce.JcaPEMKeyConverter;
import org.bouncycastle.openssl.jcajce.JcaPEMWriter;
import org.bouncycastle.openssl.jcajce.JcaPKCS8Generator;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;

/** Issues certificates with a bureau's CA. */
record Mint(X509Certificate ca, PrivateKey caKey) {
  /** The files of a certificate and its key. */
  record Issued(Path certificate, Path key) {}

  static Mint of(Path bureau) throws Exception {
    return new Mint(certificate(bureau.resolve("ca.pem")), key(bureau.resolve("ca.key")));
  }

  /**
   * Issues a certificate for a name in Hefei's trust domain. A negative lifetime makes it expired.
   */
  Issued issue(Path directory, String path, String algorithm, Duration lifetime) throws Exception {
    KeyPairGenerator generator = KeyPairGenerator.getInstance(algorithm);
    if (algorithm.equals("EC")) {
      generator.initialize(new ECGenParameterSpec("secp256r1"));
    }
    KeyPair pair = generator.generateKeyPair();
    Instant now = Instant.now();
    var builder =
        new JcaX509v3CertificateBuilder(
            ca,
            new BigInteger(64, new Random()),
            Date.from(now.minus(Duration.ofDays(2))),
            Date.from(now.plus(lifetime)),
            new X500Principal("CN=test"),
            pair.getPublic());
    GeneralName uri =
        new GeneralName(
            GeneralName.uniformResourceIdentifier, "spiffe://hefei.dev.anhui.example/" + path);
    builder.addExtension(Extension.subjectAlternativeName, false, new GeneralNames(uri));
    KeyPurposeId[] purposes = {KeyPurposeId.id_kp_clientAuth, KeyPurposeId.id_kp_serverAuth};
    builder.addExtension(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(purposes));
    Path files = Files.createTempDirectory(directory, "issued");
    return new Issued(
        write(
            files.resolve("tls.crt"),
            builder.build(new JcaContentSignerBuilder("SHA256withECDSA").build(caKey))),
        write(files.resolve("tls.key"), new JcaPKCS8Generator(pair.getPrivate(), null)));
  }

  static Path write(Path file, Object object) throws IOException {
    try (JcaPEMWriter writer = new JcaPEMWriter(Files.newBufferedWriter(file))) {
      writer.writeObject(object);
    }
    return file;
  }

  static X509Certificate certificate(Path file) throws Exception {
    try (InputStream in = Files.newInputStream(file)) {
      return (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(in);
    }
  }

  static PrivateKey key(Path file) throws IOException {
    try (PEMParser parser = new PEMParser(Files.newBufferedReader(file))) {
      return new JcaPEMKeyConverter().getPrivateKey((PrivateKeyInfo) parser.readObject());
    }
  }
}
