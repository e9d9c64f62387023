package muniment.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.InvalidProtocolBufferException;
import java.io.File;
import java.util.Random;
import muniment.v1.RecordOuterClass.Record;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class CanonicalFormTest {
  @ParameterizedTest
  @CsvSource({
    "0800, has its default value",
    "088100, not minimal",
    "880001, not minimal",
    "08010801, repeated or out of order",
    "1201000801, repeated or out of order",
    "088080808010, does not fit",
    "0a0101, wrong wire type",
    "f8ff0301, unknown field 8191"
  })
  void anotherFormIsRefused(String hex, String problem) {
    RefusedException refusal =
        assertThrows(RefusedException.class, () -> CanonicalForm.require(ByteString.fromHex(hex)));
    assertEquals(Reason.NOT_CANONICAL, refusal.reason());
    assertTrue(refusal.getMessage().contains(problem), refusal::getMessage);
  }

  @Test
  void changedRecordsAreCanonicalOnlyIfTheyEncodeToTheSameBytes() throws Exception {
    Random random = new Random(1);
    JsonNode vectors = new ObjectMapper().readTree(new File("../../../tests/vectors/record.json"));
    for (JsonNode vector : vectors.get("records")) {
      ByteString record = ByteString.fromHex(vector.get("record").textValue());
      CanonicalForm.require(record);
      for (int i = 0; i < 200; i++) {
        byte[] bytes = record.toByteArray();
        bytes[random.nextInt(bytes.length)] = (byte) random.nextInt(i % 2 == 0 ? 4 : 256);
        ByteString changed = ByteString.copyFrom(bytes);
        if (encodesToItself(changed)) {
          CanonicalForm.require(changed);
        } else {
          assertThrows(RefusedException.class, () -> CanonicalForm.require(changed));
        }
      }
    }
  }

  private static boolean encodesToItself(ByteString bytes) {
    try {
      return DiscardUnknownFieldsParser.wrap(Record.parser())
          .parseFrom(bytes)
          .toByteString()
          .equals(bytes);
    } catch (InvalidProtocolBufferException e) {
      return false;
    }
  }
}
