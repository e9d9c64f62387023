package muniment.verifier;

import static org.junit.jupiter.api.Assertions.assertFalse;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** Reads the published test vectors. */
final class Vectors {
  static final ObjectMapper JSON = new ObjectMapper();

  private Vectors() {}

  static JsonNode read(String name) throws IOException {
    return JSON.readTree(Path.of("../../../tests/vectors", name + ".json").toFile());
  }

  static JsonNode read(String name, Suite suite) throws IOException {
    return read(name).required(suite.toString());
  }

  /** Returns an array that must have elements. */
  static JsonNode cases(JsonNode node, String field) {
    assertFalse(node.required(field).isEmpty(), field);
    return node.get(field);
  }

  static TrustFile trust(Suite suite) throws Exception {
    return TrustFile.parse(JSON.writeValueAsBytes(read("receipt", suite).required("trust")));
  }

  static ByteString hex(JsonNode node) {
    return ByteString.fromHex(node.textValue());
  }

  static List<ByteString> hexList(JsonNode array) {
    return array.valueStream().map(Vectors::hex).toList();
  }

  /** Replaces {@code removed} bytes from offset {@code at} by {@code inserted}. */
  static byte[] change(String text, JsonNode change) {
    ByteString bytes = ByteString.copyFromUtf8(text);
    int at = change.required("at").intValue();
    return bytes
        .substring(0, at)
        .concat(ByteString.copyFromUtf8(change.required("inserted").textValue()))
        .concat(bytes.substring(at + change.required("removed").intValue()))
        .toByteArray();
  }
}
