package muniment.verifier;

import static muniment.verifier.InvalidEvidenceException.require;
import static muniment.verifier.Outcome.UNDECIDABLE;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.OptionalLong;

/** Decodes messages in canonical form, and tells those of a later schema from broken ones. */
final class Canonical {
  private final ByteBuffer input;
  private boolean hasUnknownField;

  private Canonical(ByteString bytes) {
    input = bytes.asReadOnlyByteBuffer();
  }

  static <M extends Message> M decode(
      Parser<M> parser, Descriptor type, ByteString bytes, Outcome ifBroken)
      throws InvalidEvidenceException {
    Optional<M> message =
        parse(parser, bytes).filter(parsed -> parsed.toByteString().equals(bytes));
    if (message.isPresent()) {
      return message.get();
    }
    Canonical scan = new Canonical(bytes);
    boolean isLater = scan.readMessage(type, scan.input.limit()) && scan.hasUnknownField;
    require(!isLater, UNDECIDABLE, "the " + type.getName() + " is of a later schema");
    throw new InvalidEvidenceException(ifBroken, "the " + type.getName() + " is not canonical");
  }

  private static <M extends Message> Optional<M> parse(Parser<M> parser, ByteString bytes) {
    try {
      return Optional.of(DiscardUnknownFieldsParser.wrap(parser).parseFrom(bytes));
    } catch (InvalidProtocolBufferException e) {
      return Optional.empty();
    }
  }

  /** Returns whether the input can be read as fields up to {@code end}. */
  private boolean readMessage(Descriptor type, int end) {
    while (input.position() < end) {
      long tag = readVarint(end).orElse(0);
      if (tag < 8 || tag >= 1L << 32) {
        return false;
      }
      int wireType = (int) tag & 7;
      long length =
          switch (wireType) {
            case 0 -> readVarint(end).isPresent() ? 0 : -1;
            case 1 -> Long.BYTES;
            case 2 -> readVarint(end).orElse(-1);
            case 5 -> Integer.BYTES;
            default -> -1;
          };
      if (length < 0 || length > end - input.position()) {
        return false;
      }
      int fieldEnd = input.position() + (int) length;
      FieldDescriptor field = type.findFieldByNumber((int) (tag >>> 3));
      hasUnknownField |= field == null;
      boolean isMessage =
          field != null && wireType == 2 && field.getType() == FieldDescriptor.Type.MESSAGE;
      if (isMessage && !readMessage(field.getMessageType(), fieldEnd)) {
        return false;
      }
      input.position(fieldEnd);
    }
    return true;
  }

  private OptionalLong readVarint(int end) {
    long value = 0;
    for (int shift = 0; shift < Long.SIZE && input.position() < end; shift += 7) {
      byte next = input.get();
      value |= (next & 0x7fL) << shift;
      if (next >= 0) {
        return shift == 63 && next > 1 ? OptionalLong.empty() : OptionalLong.of(value);
      }
    }
    return OptionalLong.empty();
  }
}
