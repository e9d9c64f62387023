package muniment.verifier;

import static muniment.verifier.Outcome.TAMPERED;
import static muniment.verifier.Vectors.cases;
import static muniment.verifier.Vectors.hex;
import static muniment.verifier.Vectors.hexList;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import muniment.v1.RecordOuterClass.Record;
import org.bouncycastle.crypto.params.Ed25519PrivateKeyParameters;
import org.bouncycastle.math.ec.rfc8032.Ed25519;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Trees, signatures and digests against the published vectors. */
final class PrimitivesTest {
  @ParameterizedTest
  @EnumSource
  void treeProofs(Suite suite) throws Exception {
    MerkleTree tree = MerkleTree.ledger(suite);
    for (String group : List.of("valid", "refused")) {
      boolean valid = group.equals("valid");
      for (JsonNode each : cases(Vectors.read("inclusion", suite), group)) {
        long index = each.get("index").longValue();
        long size = each.get("size").longValue();
        ByteString leaf = each.has("leaf") ? hex(each.get("leaf")) : tree.leafHash(input(index));
        ByteString root = each.has("root") ? hex(each.get("root")) : root(tree, size);
        assertEquals(
            valid,
            tree.includes(size, root, index, leaf, hexList(each.get("path"))),
            each::toString);
      }
      for (JsonNode each : cases(Vectors.read("consistency", suite), group)) {
        long from = each.get("from").longValue();
        long to = each.get("to").longValue();
        List<ByteString> path = hexList(each.get("path"));
        assertEquals(
            valid, tree.isPrefix(from, root(tree, from), to, root(tree, to), path), each::toString);
      }
      for (JsonNode each : cases(Vectors.read("multiproof", suite), group)) {
        long size = each.get("size").longValue();
        List<Long> indexes = each.get("leaves").valueStream().map(JsonNode::longValue).toList();
        List<ByteString> hashes =
            indexes.stream().map(index -> tree.leafHash(input(index))).toList();
        List<ByteString> proof = hexList(each.get("proof"));
        assertEquals(
            valid,
            tree.includesAll(size, root(tree, size), indexes, hashes, proof),
            each::toString);
      }
    }
  }

  @Test
  void signatures() throws Exception {
    JsonNode vectors = Vectors.read("ed25519");
    Ed25519Key key = Ed25519Key.of(hex(vectors.get("public_key"))).orElseThrow();
    ByteString message = hex(vectors.get("message"));
    assertTrue(key.verifies(message, hex(vectors.get("signature"))));
    for (JsonNode refused : cases(vectors, "refused_signatures")) {
      assertFalse(key.verifies(message, hex(refused.get("signature"))), refused::toString);
    }
    for (String group : List.of("refused_keys_small_order", "refused_keys_not_canonical")) {
      for (JsonNode refused : cases(vectors, group)) {
        assertEquals(Optional.empty(), Ed25519Key.of(hex(refused)), refused::toString);
      }
    }
  }

  @ParameterizedTest
  @EnumSource
  void digestsOfEveryKind(Suite suite) throws Exception {
    for (JsonNode each : cases(Vectors.read("record"), "records")) {
      ByteString blind = hex(each.get("blind"));
      ByteString bytes = hex(each.get("record"));
      Record record = Canonical.decode(Record.parser(), Record.getDescriptor(), bytes, TAMPERED);
      int bits = record.getVisibilityValue() == 0 ? 0 : Stub.CONFIDENTIAL;
      long verdict = HexFormat.fromHexDigitsToLong(each.get("verdict").textValue());
      Stub stub =
          new Stub(record.getBodyCase().getNumber(), 1, bits, 1, 0, verdict, 0, ByteString.EMPTY);
      JsonNode expected = each.get("suites").get(suite.toString());
      assertEquals(hex(expected.get("record_digest")), suite.recordDigest(blind, bytes));
      assertEquals(
          hex(expected.get("terms_digest")), IndexTerms.digest(suite, stub, blind, record));
    }
  }

  @ParameterizedTest
  @EnumSource
  void admission(Suite suite) throws Exception {
    JsonNode vector = Vectors.read("admission", suite);
    var key = new Ed25519PrivateKeyParameters(hex(vector.get("seed")).toByteArray());
    UnaryOperator<ByteString> signer =
        message -> {
          byte[] signature = new byte[Ed25519.SIGNATURE_SIZE];
          key.sign(
              Ed25519.Algorithm.Ed25519,
              null,
              message.toByteArray(),
              0,
              message.size(),
              signature,
              0);
          return ByteString.copyFrom(signature);
        };
    Instant signedAt = Instant.ofEpochMilli(vector.get("signed_at_ms").longValue());
    ByteString signed =
        new Admission(Vectors.trust(suite))
            .add(hex(vector.at("/submissions/0/request_id")), hexList(vector.get("record_digests")))
            .sign(signedAt, ByteString.copyFrom(key.generatePublicKey().getEncoded()), signer);
    assertEquals(hex(vector.get("bytes")), signed);
  }

  @Test
  void flagsAreThoseOfTheSchema() {
    Map<String, Long> schema =
        muniment.v1.VerdictOuterClass.Flag.getDescriptor().getValues().stream()
            .filter(value -> value.getNumber() > 0)
            .collect(
                Collectors.toMap(
                    EnumValueDescriptor::getName, value -> 1L << (value.getNumber() - 1)));
    assertEquals(
        schema,
        Stream.of(Flag.values()).collect(Collectors.toMap(flag -> "FLAG_" + flag, Flag::mask)));
    assertEquals(
        "A01 (no authorisation cited), unknown flags 0x40000000",
        new Verdict(1 | 1 << 30).toString());
  }

  private static ByteString input(long index) {
    return ByteString.copyFrom(ByteBuffer.allocate(Long.BYTES).putLong(index).flip());
  }

  private static ByteString root(MerkleTree tree, long size) {
    return tree.root(LongStream.range(0, size).mapToObj(PrimitivesTest::input).toList());
  }
}
