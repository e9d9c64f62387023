package muniment.verifier;

import static muniment.verifier.Vectors.cases;
import static muniment.verifier.Vectors.hex;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.fasterxml.jackson.databind.JsonNode;
import com.google.protobuf.ByteString;
import java.util.Arrays;
import java.util.Optional;
import muniment.v1.RecordOuterClass.Record;
import org.junit.jupiter.api.Test;

/** The flags that each rules version judges, against the vectors. */
final class RulesTest {
  @Test
  void version1() throws Exception {
    for (JsonNode each : cases(Vectors.read("record"), "records")) {
      Record record = Record.parseFrom(hex(each.get("record")));
      int bits = bits(record.getHistoric(), record.getVisibilityValue() != 0);
      for (var judged : each.required("judged").properties()) {
        Stub stub = stub(record.getBodyCase().getNumber(), 1, bits, judged.getKey());
        assertEquals(
            Optional.of(new Judged(flags(judged.getValue().textValue()), flags(""))),
            Rules.judged(stub, record),
            each.get("kind") + " with " + judged.getKey());
      }
    }
  }

  @Test
  void laterVersions() throws Exception {
    for (JsonNode each : cases(Vectors.read("judged"), "cases")) {
      Record record = each.hasNonNull("record") ? Record.parseFrom(hex(each.get("record"))) : null;
      Stub stub =
          stub(
              each.get("kind").intValue(),
              each.get("rules").intValue(),
              bits(each.get("historic").booleanValue(), each.get("confidential").booleanValue()),
              each.get("raised").textValue());
      Optional<Judged> expected =
          Optional.ofNullable(each.required("judged").textValue())
              .map(codes -> new Judged(flags(codes), flags(each.get("if_stated").textValue())));
      assertEquals(expected, Rules.judged(stub, record), each.toString());
    }
  }

  private static int bits(boolean historic, boolean confidential) {
    return (historic ? Stub.HISTORIC : 0) | (confidential ? Stub.CONFIDENTIAL : 0);
  }

  private static Stub stub(int kind, int rules, int bits, String raised) {
    return new Stub(kind, rules, bits, 1, 0, flags(raised).bits(), 0, ByteString.EMPTY);
  }

  private static Verdict flags(String codes) {
    return new Verdict(
        Arrays.stream(codes.split(" "))
            .filter(code -> !code.isEmpty())
            .mapToLong(code -> Flag.valueOf(code).mask())
            .sum());
  }
}
