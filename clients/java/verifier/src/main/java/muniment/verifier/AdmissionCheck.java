package muniment.verifier;

import static muniment.verifier.InvalidEvidenceException.require;
import static muniment.verifier.Outcome.TAMPERED;
import static muniment.verifier.Outcome.UNDECIDABLE;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.util.Optional;
import muniment.v1.Evidence.AdmissionProof;
import muniment.v1.Evidence.KeyBinding;
import muniment.v1.Evidence.OpenRecord;
import muniment.v1.Evidence.ReceiptExtra;
import muniment.v1.RecordOuterClass.CertificateBound;
import muniment.v1.VerdictOuterClass.Kind;

/** Verifies who signed for a receipt's record: rows 26 to 33. */
record AdmissionCheck(TrustFile trust, Epochs epochs, ReceiptFile receipt, SignatureCache cache) {
  private static final long CLOCK_WINDOW_MS = 120_000;
  private static final int ROOT_AT = 45;
  private static final int KEY_AT = 77;

  /** Returns whether a client signed with a bound key. */
  boolean verify(Leaf leaf) throws InvalidEvidenceException {
    ReceiptExtra extra = receipt.extra();
    require(
        extra.hasAdmission() == (leaf.submitter() != 0),
        TAMPERED,
        "submitter and admission disagree");
    if (!extra.hasAdmission()) {
      require(!extra.hasBinding(), TAMPERED, "a record of the ledger has a binding");
      return false;
    }
    ByteString key = verifyStatement(extra.getAdmission(), leaf);
    if (epochs.inForceAt(leaf.index()).withAdmissionKey(key).isPresent()) {
      require(isSubmittersNode(key, leaf), TAMPERED, "another bureau's member signed");
      require(!extra.hasBinding(), TAMPERED, "a member's key has a binding");
      return false;
    }
    require(
        extra.hasBinding(),
        UNDECIDABLE,
        "the signing key is not a member's, and its binding is missing");
    verifyBinding(extra.getBinding(), key, leaf);
    return true;
  }

  /** Rows 27 and 28. Returns the key that signed. */
  private ByteString verifyStatement(AdmissionProof proof, Leaf leaf)
      throws InvalidEvidenceException {
    ByteString statement = proof.getStatement();
    require(
        !statement.isEmpty() && statement.byteAt(0) != 0, TAMPERED, "the statement has no version");
    require(statement.byteAt(0) == 1, UNDECIDABLE, "the statement is of a later version");
    int length = Admission.SIGNED_BYTES + Ed25519Key.SIGNATURE_BYTES;
    require(statement.size() == length, TAMPERED, "the statement has the wrong length");
    ByteBuffer in = statement.substring(1).asReadOnlyByteBuffer();
    long signedAt = in.getLong();
    long records = Integer.toUnsignedLong(in.getInt());
    long accepted = leaf.acceptedAtMs();
    long apart =
        Long.compareUnsigned(signedAt, accepted) > 0 ? signedAt - accepted : accepted - signedAt;
    require(
        apart >= 0 && apart <= CLOCK_WINDOW_MS,
        TAMPERED,
        "the admission was signed at another time");

    MerkleTree tree = MerkleTree.admission(trust.suite());
    ByteString root = statement.substring(ROOT_AT, KEY_AT);
    long position = Integer.toUnsignedLong(proof.getPosition());
    require(
        tree.includes(
            records, root, position, tree.leafHash(leaf.recordDigest()), proof.getPathList()),
        TAMPERED,
        "the record is not in the admission");

    ByteString key = statement.substring(KEY_AT, Admission.SIGNED_BYTES);
    ByteString message =
        Admission.signedMessage(trust, statement.substring(0, Admission.SIGNED_BYTES));
    ByteString signature = statement.substring(Admission.SIGNED_BYTES);
    // A member's key is already decoded.
    Optional<Ed25519Key> signer =
        epochs
            .newest()
            .withAdmissionKey(key)
            .map(MemberList.Member::admissionKey)
            .or(() -> Ed25519Key.of(key));
    require(
        signer.isPresent() && cache.verifies(signer.get(), message, signature),
        TAMPERED,
        "the admission's signature is invalid");
    return key;
  }

  /** Rows 31 to 33. */
  private void verifyBinding(KeyBinding binding, ByteString key, Leaf signed)
      throws InvalidEvidenceException {
    long index = binding.getLeafIndex();
    require(index >= 0 && index < signed.index(), TAMPERED, "the key was bound after the record");
    OpenRecord record = binding.getRecord();
    Leaf leaf = Leaf.open(trust, index, binding.getStub(), record.getBlind(), record.getRecord());
    require(
        receipt.checkpoint().includes(leaf, binding.getPathList()),
        TAMPERED,
        "the binding is not in the tree");
    require(
        leaf.kind() == Kind.KIND_CERTIFICATE_BOUND,
        TAMPERED,
        "the binding is a record of another kind");
    CertificateBound bound = leaf.message().orElseThrow().getCertificateBound();
    require(
        bound.getBureau() == signed.submitter(), TAMPERED, "the key is bound to another bureau");
    require(
        leaf.submitter() == signed.submitter()
            || !epochs.inForceAt(index).hasBureau(signed.submitter()),
        TAMPERED,
        "another bureau bound the key of a bureau that has a member");
    require(bound.getAdmissionKey().equals(key), TAMPERED, "the binding is of another key");
    long until = bound.getValid().getToMs();
    require(
        Long.compareUnsigned(bound.getValid().getFromMs(), signed.acceptedAtMs()) <= 0
            && (until == 0 || Long.compareUnsigned(signed.acceptedAtMs(), until) < 0),
        TAMPERED,
        "the key was not valid when the record was accepted");
    require(
        isSubmittersNode(verifyStatement(binding.getAdmission(), leaf), leaf),
        TAMPERED,
        "the binding was not signed by its submitter's member");
  }

  private boolean isSubmittersNode(ByteString key, Leaf leaf) throws InvalidEvidenceException {
    Optional<MemberList.Member> member = epochs.inForceAt(leaf.index()).withAdmissionKey(key);
    return member.isPresent() && (int) member.get().bureau() == leaf.submitter();
  }
}
