package muniment.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import muniment.client.Condition.UnchangedSince;
import muniment.client.records.AccessExecuted;
import muniment.client.records.AccessOutcome;
import muniment.client.records.AuthenticationMethod;
import muniment.client.records.Body;
import muniment.client.records.GeneratedBody;
import muniment.client.records.LedgerRecord;
import muniment.client.records.LicenceUse;
import muniment.client.records.ShareClass;
import muniment.client.records.SharingMode;
import muniment.client.records.Side;
import muniment.client.records.Visibility;
import muniment.v1.RecordOuterClass;
import muniment.v1.RecordOuterClass.Annotated;
import muniment.v1.RecordOuterClass.Record;
import muniment.verifier.Suite;
import muniment.verifier.TrustFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

final class EncoderTest {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Body NOTE =
      new GeneratedBody(Annotated.newBuilder().setNote("note").build());

  /**
   * Rust's records, with their lists reversed and repeated, must encode to Rust's bytes and
   * digests.
   */
  @ParameterizedTest
  @EnumSource
  void generatedRecordsHaveTheSameBytesAndDigests(Suite suite) throws Exception {
    Encoder encoder = new Encoder(trust(suite), 1, new byte[32]);
    List<String> lines = generate(suite);
    Set<Record.BodyCase> kinds = EnumSet.of(Record.BodyCase.BODY_NOT_SET);
    for (String line : lines) {
      JsonNode expected = JSON.readTree(line);
      ByteString bytes = hex(expected, "record");
      Record message = Record.parseFrom(bytes);
      Prepared prepared =
          encoder.prepare(List.of(LedgerRecord.fromMessage((Record) disorder(message)))).get(0);
      assertEquals(bytes, prepared.encoded().getRecord(), line);
      assertEquals(
          hex(expected, "record_digest"), suite.recordDigest(hex(expected, "blind"), bytes), line);
      assertTrue(
          message
              .getAllFields()
              .containsValue(LedgerRecord.fromMessage(message).body().toMessage()),
          line);
      kinds.add(message.getBodyCase());
    }
    assertEquals(10_000, lines.size());
    assertEquals(EnumSet.allOf(Record.BodyCase.class), kinds);
  }

  @Test
  void textSortsByUtf8() {
    // U+20000 comes before U+FF21 in UTF-16, and after it in UTF-8.
    List<String> items = List.of("\ud840\udc00", "\uff21", "b", "a", "b");
    Record record = LedgerRecord.of(AccessExecuted.builder().items(items).build()).toMessage();
    assertEquals(
        List.of("a", "b", "\uff21", "\ud840\udc00"),
        Lists.sorted(record).getAccessExecuted().getItemsList());
  }

  @Test
  void theStreamBlindMatchesItsVector() throws Exception {
    byte[] key = new byte[32];
    Arrays.fill(key, (byte) 1);
    ByteString blind =
        new Encoder(trust(Suite.BLAKE3), 1, key).streamBlind(ByteString.copyFromUtf8("record"));
    assertEquals(ByteString.fromHex("14cd568946b0c489764af7b76b58d518"), blind);
  }

  @Test
  void aStreamRecordNeedsATimeAndAKey() throws Exception {
    Encoder encoder = new Encoder(trust(Suite.BLAKE3), 1, null);
    LedgerRecord.Builder record = LedgerRecord.builder(NOTE).stream("outbox", 0);
    var noTime =
        assertThrows(RefusedException.class, () -> encoder.prepare(List.of(record.build())));
    assertTrue(noTime.getMessage().contains("occurredAt"), noTime::getMessage);
    record.occurredAt(Instant.now());
    var noKey =
        assertThrows(ConfigurationException.class, () -> encoder.prepare(List.of(record.build())));
    assertTrue(noKey.getMessage().contains("--stream-key"), noKey::getMessage);
  }

  @Test
  void requestIdsFollowTheLedgersClock() throws Exception {
    Encoder encoder = new Encoder(trust(Suite.BLAKE3), 1, null);
    long ledgerTime = System.currentTimeMillis() + Duration.ofDays(1).toMillis();
    encoder.followClock(ledgerTime);
    ByteBuffer bytes = encoder.requestId().asReadOnlyByteBuffer();
    UUID id = new UUID(bytes.getLong(), bytes.getLong());
    assertEquals(List.of(7, 2), List.of(id.version(), id.variant()));
    assertEquals(ledgerTime, id.getMostSignificantBits() >>> 16, Duration.ofMinutes(5).toMillis());
  }

  @Test
  void aConditionHasTheSamePlaceInEveryLibrary() {
    ByteString plain = ByteString.fromHex("0123456789ab7fffbfffffffffffffff");

    assertEquals(
        ByteString.fromHex("0123456789ab81ffbf0102030405ffff"),
        new UnchangedSince(0x01_0203_0405L).stateIn(plain));
    assertEquals(
        ByteString.fromHex("0123456789ab81ffbfffffffffffffff"),
        new UnchangedSince(1L << 40).stateIn(plain));
    assertThrows(IllegalArgumentException.class, () -> new UnchangedSince(-1));
  }

  @Test
  void enumsHaveTheSchemasNumbers() {
    assertSameConstants(Side.values(), RecordOuterClass.Side.values());
    assertSameConstants(AccessOutcome.values(), RecordOuterClass.Outcome.values());
    assertSameConstants(ShareClass.values(), RecordOuterClass.ShareClass.values());
    assertSameConstants(SharingMode.values(), RecordOuterClass.SharingMode.values());
    assertSameConstants(LicenceUse.values(), RecordOuterClass.LicenceUse.values());
    assertSameConstants(Visibility.values(), RecordOuterClass.Visibility.values());
    assertSameConstants(
        AuthenticationMethod.values(), RecordOuterClass.AuthenticationMethod.values());
  }

  private static void assertSameConstants(
      Enum<?>[] ours, com.google.protobuf.ProtocolMessageEnum[] schema) {
    assertEquals(schema.length - 1, ours.length, "all but UNRECOGNIZED");
    for (Enum<?> constant : ours) {
      String name =
          schema[0].getDescriptorForType().findValueByNumber(constant.ordinal()).getName();
      assertTrue(name.endsWith("_" + constant.name()), name);
    }
  }

  private static Message disorder(Message message) {
    Message.Builder changed = message.toBuilder();
    message
        .getAllFields()
        .forEach(
            (field, value) -> {
              if (value instanceof List<?> list && !field.getName().equals("chain")) {
                List<Object> reversed = new ArrayList<>(list);
                reversed.add(list.get(0));
                Collections.reverse(reversed);
                changed.setField(field, reversed);
              } else if (value instanceof Message inner) {
                changed.setField(field, disorder(inner));
              }
            });
    return changed.build();
  }

  @Test
  void valuesThatEncodingWouldChangeAreRefused() throws Exception {
    assertThrows(IllegalArgumentException.class, () -> AccessExecuted.builder().rows(-1));
    assertThrows(IllegalArgumentException.class, () -> AccessExecuted.builder().authorisation(-1));
    Encoder encoder = new Encoder(trust(Suite.BLAKE3), 1, null);
    String name = "名𠮷?";
    assertEquals(1, encoder.prepare(List.of(note(name))).size());
    RefusedException refused =
        assertThrows(
            RefusedException.class, () -> encoder.prepare(List.of(note(name.substring(0, 2)))));
    assertTrue(refused.getMessage().contains("surrogate"), refused.getMessage());
  }

  @Test
  void theEncodersOutputIsChecked() throws Exception {
    Encoder encoder = new Encoder(trust(Suite.BLAKE3), 1, null);
    Body later = new GeneratedBody(Annotated.parseFrom(ByteString.fromHex("f8ff0301")));
    RefusedException refused =
        assertThrows(
            RefusedException.class, () -> encoder.prepare(List.of(LedgerRecord.of(later))));
    assertEquals(Reason.NOT_CANONICAL, refused.reason());
  }

  private static LedgerRecord note(String text) {
    return LedgerRecord.builder(new GeneratedBody(Annotated.newBuilder().setNote(text).build()))
        .build();
  }

  private static List<String> generate(Suite suite) throws Exception {
    Process process;
    try {
      process =
          new ProcessBuilder(
                  "muniment", "generate", "--count", "10000", "--suite", suite.toString())
              .start();
    } catch (IOException e) {
      throw new AssertionError("these tests need muniment on the PATH", e);
    }
    try (BufferedReader output = process.inputReader(UTF_8)) {
      List<String> lines = output.lines().toList();
      assertEquals(0, process.waitFor());
      return lines;
    }
  }

  private static TrustFile trust(Suite suite) throws Exception {
    JsonNode vectors = JSON.readTree(new File("../../../tests/vectors/receipt.json"));
    return TrustFile.parse(JSON.writeValueAsBytes(vectors.get(suite.toString()).get("trust")));
  }

  private static ByteString hex(JsonNode object, String field) {
    return ByteString.fromHex(object.get(field).textValue());
  }
}
