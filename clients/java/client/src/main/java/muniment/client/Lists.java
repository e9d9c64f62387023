package muniment.client;

import static java.util.stream.Collectors.toUnmodifiableList;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import muniment.v1.RecordOuterClass.CertificateBound;
import muniment.v1.RecordOuterClass.Record;

/** Sorts and de-duplicates the lists of a record, as the schema requires. */
final class Lists {
  /** The only list whose order has a meaning. */
  private static final FieldDescriptor CHAIN =
      CertificateBound.getDescriptor().findFieldByName("chain");

  private static final Map<Descriptor, List<FieldDescriptor>> FIELDS = new ConcurrentHashMap<>();

  private Lists() {}

  /** Returns the record with every list ascending, or the same object if they already are. */
  static Record sorted(Record record) {
    FieldDescriptor body =
        Record.getDescriptor().findFieldByNumber(record.getBodyCase().getNumber());
    return (Record) sortField(sortMessage(record), body);
  }

  private static Message sortMessage(Message message) {
    Message result = message;
    for (FieldDescriptor field : fieldsWithLists(message.getDescriptorForType())) {
      result = sortField(result, field);
    }
    return result;
  }

  private static Message sortField(Message message, FieldDescriptor field) {
    Object value = message.getField(field);
    Object sorted = value instanceof List<?> list ? sortList(list) : sortMessage((Message) value);
    return sorted == value ? message : message.toBuilder().setField(field, sorted).build();
  }

  private static List<?> sortList(List<?> list) {
    for (int i = 1; i < list.size(); i++) {
      if (compare(list.get(i - 1), list.get(i)) >= 0) {
        // Different items with one code both stay, and the ledger refuses them.
        return list.stream().distinct().sorted(Lists::compare).collect(toUnmodifiableList());
      }
    }
    return list;
  }

  /** Returns the fields that are lists or lead to one, except for those of a oneof. */
  private static List<FieldDescriptor> fieldsWithLists(Descriptor type) {
    List<FieldDescriptor> fields = FIELDS.get(type);
    if (fields == null) {
      fields = type.getFields().stream().filter(Lists::hasList).collect(toUnmodifiableList());
      FIELDS.put(type, fields);
    }
    return fields;
  }

  private static boolean hasList(FieldDescriptor field) {
    if (field.isRepeated()) {
      return field != CHAIN;
    }
    return field.getContainingOneof() == null
        && field.getType() == FieldDescriptor.Type.MESSAGE
        && !fieldsWithLists(field.getMessageType()).isEmpty();
  }

  private static int compare(Object a, Object b) {
    if (a instanceof String text) {
      return compareUtf8(text, (String) b);
    } else if (a instanceof ByteString bytes) {
      return ByteString.unsignedLexicographicalComparator().compare(bytes, (ByteString) b);
    } else if (a instanceof EnumValueDescriptor value) {
      return Integer.compare(value.getNumber(), ((EnumValueDescriptor) b).getNumber());
    } else if (a instanceof Message item) {
      FieldDescriptor code = item.getDescriptorForType().findFieldByName("code");
      return compare(item.getField(code), ((Message) b).getField(code));
    }
    return Long.compareUnsigned(((Number) a).longValue(), ((Number) b).longValue());
  }

  /**
   * UTF-8 sorts by code point, which differs from Java's UTF-16 order for rare Chinese characters.
   */
  private static int compareUtf8(String a, String b) {
    for (int i = 0; i < Math.min(a.length(), b.length()); i++) {
      if (a.charAt(i) != b.charAt(i)) {
        return Integer.compare(a.codePointAt(i), b.codePointAt(i));
      }
    }
    return Integer.compare(a.length(), b.length());
  }
}
