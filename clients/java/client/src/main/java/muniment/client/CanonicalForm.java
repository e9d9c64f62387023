package muniment.client;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.OneofDescriptor;
import com.google.protobuf.WireFormat;
import java.io.IOException;
import java.util.HashSet;
import java.util.Set;
import muniment.v1.RecordOuterClass.Record;

/**
 * Checks that a record's bytes are in canonical form: see "Record" in {@code
 * docs/reference/data-format.md}. Protocol Buffers does not promise that form, and the application
 * chooses its version, so the check reads the wire format instead of encoding again.
 */
final class CanonicalForm {
  private final CodedInputStream input;

  private CanonicalForm(ByteString bytes) {
    input = bytes.newCodedInput();
  }

  /** Throws {@link Reason#NOT_CANONICAL} unless the bytes are a canonical record. */
  static void require(ByteString record) {
    try {
      new CanonicalForm(record).message(Record.getDescriptor());
    } catch (IOException e) {
      throw new RefusedException(
          Reason.NOT_CANONICAL,
          "protobuf-java encoded the record in another form than the ledger's ("
              + e.getMessage()
              + "): remove unknown fields from generated messages, or use this library's version"
              + " of protobuf-java");
    }
  }

  private void message(Descriptor type) throws IOException {
    FieldDescriptor previous = null;
    Set<OneofDescriptor> chosen = new HashSet<>();
    while (!input.isAtEnd()) {
      long tag = varint();
      FieldDescriptor field = tag >>> 32 == 0 ? type.findFieldByNumber((int) (tag >>> 3)) : null;
      if (field == null) {
        throw new IOException(type.getName() + " has the unknown field " + (tag >>> 3));
      }
      boolean repeats = field.isRepeated() && !field.isPackable();
      boolean ascends = previous == null || previous.getNumber() < field.getNumber();
      require(ascends || (repeats && previous == field), field, "is repeated or out of order");
      OneofDescriptor oneof = field.getContainingOneof();
      require(oneof == null || chosen.add(oneof), field, "is the second choice of its oneof");
      boolean isDefault = value(field, (int) tag & 7) == 0;
      require(!isDefault || repeats || field.hasPresence(), field, "has its default value");
      previous = field;
    }
  }

  /** Reads a field's value. Returns the number, or the length. */
  private long value(FieldDescriptor field, int wireType) throws IOException {
    boolean isNumber = !field.isRepeated() && field.getLiteType().isPackable();
    int expected = isNumber ? WireFormat.WIRETYPE_VARINT : WireFormat.WIRETYPE_LENGTH_DELIMITED;
    require(wireType == expected, field, "has the wrong wire type");
    if (isNumber) {
      return number(field);
    }
    long length = varint();
    require(length >>> 31 == 0, field, "is too long");
    int outer = input.pushLimit((int) length);
    switch (field.getType()) {
      case MESSAGE -> message(field.getMessageType());
      case BYTES -> input.skipRawBytes((int) length);
      case STRING -> {
        ByteString text = ByteString.copyFrom(input.readRawBytes((int) length));
        require(text.isValidUtf8(), field, "is not UTF-8");
      }
      default -> {
        while (!input.isAtEnd()) {
          number(field);
        }
      }
    }
    require(input.getBytesUntilLimit() == 0, field, "is cut off");
    input.popLimit(outer);
    return length;
  }

  private long number(FieldDescriptor field) throws IOException {
    long value = varint();
    boolean fits =
        switch (field.getType()) {
          case BOOL -> value >>> 1 == 0;
          case UINT32 -> value >>> 32 == 0;
          case ENUM -> value == (int) value;
          default -> true;
        };
    require(fits, field, "does not fit its type");
    return value;
  }

  private long varint() throws IOException {
    long value = 0;
    for (int size = 1; size <= 10; size++) {
      byte next = input.readRawByte();
      value |= (next & 0x7fL) << 7 * (size - 1);
      if (next >= 0) {
        if (size == CodedOutputStream.computeUInt64SizeNoTag(value) && (size < 10 || next == 1)) {
          return value;
        }
        break;
      }
    }
    throw new IOException("a varint is not minimal");
  }

  private static void require(boolean holds, FieldDescriptor field, String problem)
      throws IOException {
    if (!holds) {
      throw new IOException(field.getFullName() + " " + problem);
    }
  }
}
