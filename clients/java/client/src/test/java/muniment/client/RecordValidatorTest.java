package muniment.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.UnknownFieldSet;
import java.io.File;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import muniment.client.records.CatalogueWithdrawn;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass.CaseOpened;
import muniment.v1.RecordOuterClass.Record;
import org.junit.jupiter.api.Test;

/** {@link LedgerRecord#validate} against the vectors, and on what they cannot express. */
final class RecordValidatorTest {
  /** Decodes hexadecimal in words, where a word such as "61*64" repeats a byte. */
  private static byte[] bytes(String runs) {
    StringBuilder digits = new StringBuilder();
    for (String word : runs.split(" ")) {
      String[] parts = word.split("\\*");
      digits.append(parts[0].repeat(parts.length > 1 ? Integer.parseInt(parts[1]) : 1));
    }
    return HexFormat.of().parseHex(digits);
  }

  /** Returns the reason and the field of a refusal, or two empty texts. */
  private static List<String> outcome(LedgerRecord record) {
    try {
      record.validate();
      return List.of("", "");
    } catch (RefusedException e) {
      return List.of(e.reason().name(), e.violations().get(0).subject());
    }
  }

  @Test
  void vectors() throws IOException {
    File file = new File("../../../tests/vectors/validation.json");
    JsonNode cases = new ObjectMapper().readTree(file).required("cases");
    assertFalse(cases.isEmpty());
    for (JsonNode each : cases) {
      Record record = Record.parseFrom(bytes(each.get("record").textValue()));
      String field = each.path("field").asText();
      if (field.equals("body")) {
        assertThrows(IllegalArgumentException.class, () -> LedgerRecord.fromMessage(record));
      } else {
        List<String> expected = List.of(each.path("reason").asText(), field);
        assertEquals(expected, outcome(LedgerRecord.fromMessage(record)), each::toString);
      }
    }
  }

  @Test
  void listsMayBeUnsortedButFieldsNotUnknown() {
    Record.Builder record =
        Record.newBuilder()
            .setCaseOpened(CaseOpened.newBuilder().addAllLeaves(List.of(2L, 1L, 2L)));
    LedgerRecord.fromMessage(record.build()).validate();

    var unknown = UnknownFieldSet.Field.newBuilder().addVarint(1).build();
    record.setUnknownFields(UnknownFieldSet.newBuilder().addField(15, unknown).build());
    LedgerRecord later = LedgerRecord.fromMessage(record.build());
    assertEquals(
        Reason.NOT_CANONICAL, assertThrows(RefusedException.class, later::validate).reason());
  }

  @Test
  void halfOfASurrogatePairIsRefused() {
    assertEquals(
        List.of("INVALID_RECORD", "catalogue_withdrawn.reason"),
        outcome(LedgerRecord.of(new CatalogueWithdrawn("dataset:a", "\ud840"))));
  }

  @Test
  void aRefusalNamesTheFieldButNotThePersonalData() {
    LedgerRecord record = LedgerRecord.of(new CatalogueWithdrawn("dataset:a", "call 13812345678"));
    String message = assertThrows(RefusedException.class, record::validate).getMessage();
    assertTrue(message.contains("catalogue_withdrawn.reason"), message);
    assertFalse(message.contains("138"), message);
  }
}
