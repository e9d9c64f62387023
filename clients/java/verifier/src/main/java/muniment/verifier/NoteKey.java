package muniment.verifier;

import static muniment.verifier.InvalidEvidenceException.require;
import static muniment.verifier.Outcome.MALFORMED;
import static muniment.verifier.Outcome.TAMPERED;

import com.google.protobuf.ByteString;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A verifier key: a member's cosigning key or log key. */
record NoteKey(Signer signer, ByteString type, Ed25519Key key) {
  static final ByteString LOG = ByteString.fromHex("01");

  private static final ByteString C2SP_COSIGNING = ByteString.fromHex("04");
  private static final ByteString COSIGNING =
      ByteString.fromHex("ff").concat(ByteString.copyFromUtf8("muniment/v1/cosignature"));
  private static final Pattern FORM =
      Pattern.compile("(" + Lines.NAME + "{1,320})\\+([0-9a-f]{8})\\+(.+)");

  static ByteString cosigningType(Suite suite) {
    return suite == Suite.SHA256 ? C2SP_COSIGNING : COSIGNING;
  }

  /** Reads a key that must have this name and type. */
  static NoteKey parse(String text, String name, ByteString type) throws InvalidEvidenceException {
    Matcher parts = Lines.match(FORM, text, "a verifier key");
    ByteString bytes = Lines.base64(parts.group(3));
    require(parts.group(1).equals(name), MALFORMED, "a key is not named " + name);
    require(bytes.startsWith(type), MALFORMED, "the key " + name + " has the wrong type");
    int keyId =
        Suite.SHA256
            .hash(ByteString.copyFromUtf8(name + "\n"), bytes)
            .asReadOnlyByteBuffer()
            .getInt();
    require(
        keyId == Integer.parseUnsignedInt(parts.group(2), 16),
        MALFORMED,
        "the key " + name + " has a wrong id");
    Optional<Ed25519Key> key = Ed25519Key.of(bytes.substring(type.size()));
    require(key.isPresent(), MALFORMED, "the key " + name + " is not a valid Ed25519 key");
    return new NoteKey(new Signer(name, keyId), type, key.get());
  }

  boolean isLogKey() {
    return type.equals(LOG);
  }

  /**
   * Verifies this key's signature of a checkpoint body. Returns its time in seconds, or 0 for a log
   * key.
   */
  long verify(String body, ByteString signature, SignatureCache cache)
      throws InvalidEvidenceException {
    long seconds = 0;
    String message = body;
    ByteString signed = signature;
    if (!isLogKey()) {
      require(
          signature.size() > Long.BYTES,
          TAMPERED,
          "the signature of " + signer.name() + " is too short");
      seconds = signature.asReadOnlyByteBuffer().getLong();
      String title = type.equals(C2SP_COSIGNING) ? "cosignature/v1" : "muniment-cosignature/v1";
      message = title + "\ntime " + seconds + "\n" + body;
      signed = signature.substring(Long.BYTES);
    }
    boolean valid = seconds >= 0 && cache.verifies(key, ByteString.copyFromUtf8(message), signed);
    require(valid, TAMPERED, "the signature of " + signer.name() + " is invalid");
    return seconds;
  }
}
