import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.MessageDigest;
import java.security.PrivateKey;
import java.security.SecureRandom;
import java.security.Security;
import java.security.spec.AlgorithmParameterSpec;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.NamedParameterSpec;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.RSAKeyGenParameterSpec;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import java.util.Set;
import org.bouncycastle.asn1.ASN1Encodable;
import org.bouncycastle.asn1.ASN1Encoding;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.ASN1OctetString;
import org.bouncycastle.asn1.BEROctetString;
import org.bouncycastle.asn1.BERSequence;
import org.bouncycastle.asn1.cms.ContentInfo;
import org.bouncycastle.asn1.cms.SignedData;
import org.bouncycastle.asn1.gm.GMObjectIdentifiers;
import org.bouncycastle.asn1.nist.NISTObjectIdentifiers;
import org.bouncycastle.asn1.tsp.TimeStampResp;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.cert.X509CertificateHolder;
import org.bouncycastle.cert.jcajce.JcaX509ExtensionUtils;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.cms.jcajce.JcaSignerInfoGeneratorBuilder;
import org.bouncycastle.cms.jcajce.JcaSimpleSignerInfoVerifierBuilder;
import org.bouncycastle.jce.provider.BouncyCastleProvider;
import org.bouncycastle.openssl.PEMParser;
import org.bouncycastle.openssl.jcajce.JcaPEMWriter;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.bouncycastle.operator.jcajce.JcaDigestCalculatorProviderBuilder;
import org.bouncycastle.tsp.TSPException;
import org.bouncycastle.tsp.TimeStampRequest;
import org.bouncycastle.tsp.TimeStampRequestGenerator;
import org.bouncycastle.tsp.TimeStampResponse;
import org.bouncycastle.tsp.TimeStampResponseGenerator;
import org.bouncycastle.tsp.TimeStampTokenGenerator;
import org.bouncycastle.util.CollectionStore;

/** A time-stamp authority for tests, which shares no code with Muniment or OpenSSL. See README.md. */
public final class Authority {
    private static final Date NOT_BEFORE = Date.from(Instant.parse("2020-01-01T00:00:00Z"));
    private static final Date NOT_AFTER = Date.from(Instant.parse("2099-12-31T23:59:59Z"));
    private static final ASN1ObjectIdentifier POLICY = new ASN1ObjectIdentifier("2.999.1");
    private static final int CHUNK_BYTES = 32;

    /** The algorithms of a chain and its tokens. {@code ess} hashes the signer's certificate. */
    private record Profile(String key, AlgorithmParameterSpec parameters, String signature, ASN1ObjectIdentifier ess) {}

    private record Holder(PrivateKey key, X509CertificateHolder certificate) {}

    private enum Role {
        ROOT("ca", "Test root", "测试根证书"),
        INTERMEDIATE("intermediate", "Test intermediate", "测试中间证书"),
        SIGNER("signer", "Test time stamps", "测试时间戳服务");

        final String file;
        final String english;
        final String chinese;

        Role(String file, String english, String chinese) {
            this.file = file;
            this.english = english;
            this.chinese = chinese;
        }
    }

    private final String name;
    private final Profile profile;
    private final Path directory;

    private Authority(String name, Path directory) {
        this.name = name;
        this.directory = directory;
        ASN1ObjectIdentifier sha256 = NISTObjectIdentifiers.id_sha256;
        profile = switch (name) {
            case "sm2" -> new Profile("EC", new ECGenParameterSpec("sm2p256v1"), "SM3withSM2", GMObjectIdentifiers.sm3);
            case "rsa-pss" -> new Profile(
                    "RSA", new RSAKeyGenParameterSpec(2048, RSAKeyGenParameterSpec.F4), "SHA256withRSAandMGF1", sha256);
            case "ber" -> new Profile("EC", new ECGenParameterSpec("P-256"), "SHA256withECDSA", sha256);
            case "ed25519" -> new Profile("Ed25519", NamedParameterSpec.ED25519, "Ed25519", sha256);
            default -> throw new IllegalArgumentException("unknown profile: " + name);
        };
    }

    public static void main(String[] arguments) throws Exception {
        if (arguments.length != 4) {
            System.err.println("usage: Authority.java sm2|rsa-pss|ber|ed25519 NOTE TIME|now OUT_DIR");
            System.exit(2);
        }
        Security.insertProviderAt(new BouncyCastleProvider(), 1);
        Authority authority = new Authority(arguments[0], Path.of(arguments[3]));
        Instant time = arguments[2].equals("now") ? Instant.now() : Instant.parse(arguments[2]);
        authority.stamp(Files.readAllBytes(Path.of(arguments[1])), time);
    }

    /** Writes {@code reply.tsr}, once Bouncy Castle has read and validated those very bytes. */
    private void stamp(byte[] note, Instant time)
            throws GeneralSecurityException, IOException, OperatorCreationException, TSPException {
        Files.createDirectories(directory);
        Holder intermediate = holder(Role.INTERMEDIATE, holder(Role.ROOT, null));
        Holder signer = holder(Role.SIGNER, intermediate);

        var digests = new JcaDigestCalculatorProviderBuilder().build();
        var signature = new JcaContentSignerBuilder(profile.signature).build(signer.key);
        var tokens = new TimeStampTokenGenerator(
                new JcaSignerInfoGeneratorBuilder(digests).build(signature, signer.certificate),
                digests.get(new AlgorithmIdentifier(profile.ess)),
                POLICY);
        tokens.addCertificates(new CollectionStore<>(List.of(signer.certificate, intermediate.certificate)));
        if (name.equals("sm2")) {
            tokens.setTSA(new GeneralName(signer.certificate.getSubject()));
        }

        var requests = new TimeStampRequestGenerator();
        requests.setCertReq(true);
        byte[] imprint = MessageDigest.getInstance("SM3").digest(note);
        TimeStampRequest request = requests.generate(GMObjectIdentifiers.sm3, imprint);
        byte[] der = new TimeStampResponseGenerator(tokens, Set.of(GMObjectIdentifiers.sm3))
                .generateGrantedResponse(request, serial(), Date.from(time))
                .getEncoded(ASN1Encoding.DER);
        byte[] reply = name.equals("ber") ? inBer(der) : der;

        var response = new TimeStampResponse(reply);
        response.validate(request);
        response.getTimeStampToken().validate(new JcaSimpleSignerInfoVerifierBuilder().build(signer.certificate));
        Files.write(directory.resolve("reply.tsr"), reply);
    }

    /** The same reply with indefinite lengths, and its TSTInfo in chunks. */
    private static byte[] inBer(byte[] der) throws IOException {
        TimeStampResp reply = TimeStampResp.getInstance(der);
        ContentInfo token = reply.getTimeStampToken();
        SignedData data = SignedData.getInstance(token.getContent());
        ContentInfo content = data.getEncapContentInfo();
        var chunks = new BEROctetString(ASN1OctetString.getInstance(content.getContent()).getOctets(), CHUNK_BYTES);
        var chunked = new SignedData(
                data.getDigestAlgorithms(),
                new ContentInfo(content.getContentType(), chunks),
                data.getCertificates(),
                data.getCRLs(),
                data.getSignerInfos());
        ASN1Encodable[] parts = {reply.getStatus(), new ContentInfo(token.getContentType(), chunked)};
        return new BERSequence(parts).getEncoded(ASN1Encoding.BER);
    }

    /** Reads a role's key and certificate, after making them if there are none. The root has no issuer. */
    private Holder holder(Role role, Holder issuer)
            throws GeneralSecurityException, IOException, OperatorCreationException {
        Path key = directory.resolve(role.file + ".key");
        Path certificate = directory.resolve(role.file + ".pem");
        if (!Files.exists(certificate)) {
            KeyPairGenerator keys = KeyPairGenerator.getInstance(profile.key);
            keys.initialize(profile.parameters);
            KeyPair pair = keys.generateKeyPair();
            Files.write(key, pair.getPrivate().getEncoded());
            try (var writer = new JcaPEMWriter(Files.newBufferedWriter(certificate))) {
                writer.writeObject(certify(role, pair, issuer));
            }
        }
        try (var parser = new PEMParser(Files.newBufferedReader(certificate))) {
            var encoded = new PKCS8EncodedKeySpec(Files.readAllBytes(key));
            return new Holder(
                    KeyFactory.getInstance(profile.key).generatePrivate(encoded),
                    (X509CertificateHolder) parser.readObject());
        }
    }

    private X509CertificateHolder certify(Role role, KeyPair pair, Holder issuer)
            throws GeneralSecurityException, IOException, OperatorCreationException {
        var subject = name.equals("sm2")
                ? new X500Name("C=CN,O=示例时间戳机构,CN=" + role.chinese)
                : new X500Name("O=Example " + name + ",CN=" + role.english);
        X500Name issuerName = issuer == null ? subject : issuer.certificate.getSubject();
        var builder =
                new JcaX509v3CertificateBuilder(issuerName, serial(), NOT_BEFORE, NOT_AFTER, subject, pair.getPublic());
        var identifiers = new JcaX509ExtensionUtils();
        builder.addExtension(
                Extension.subjectKeyIdentifier, false, identifiers.createSubjectKeyIdentifier(pair.getPublic()));
        if (issuer != null) {
            var identifier = identifiers.createAuthorityKeyIdentifier(issuer.certificate.getSubjectPublicKeyInfo());
            builder.addExtension(Extension.authorityKeyIdentifier, false, identifier);
        }
        builder.addExtension(Extension.basicConstraints, true, new BasicConstraints(role != Role.SIGNER));
        if (role == Role.SIGNER) {
            builder.addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature));
            var purpose = new ExtendedKeyUsage(KeyPurposeId.id_kp_timeStamping);
            builder.addExtension(Extension.extendedKeyUsage, true, purpose);
        } else {
            builder.addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign | KeyUsage.cRLSign));
        }
        PrivateKey key = issuer == null ? pair.getPrivate() : issuer.key;
        return builder.build(new JcaContentSignerBuilder(profile.signature).build(key));
    }

    private static BigInteger serial() {
        return new BigInteger(63, new SecureRandom()).setBit(62);
    }
}
