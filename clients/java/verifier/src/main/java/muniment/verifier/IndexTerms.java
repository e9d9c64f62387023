package muniment.verifier;

import static java.util.stream.Collectors.toUnmodifiableList;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import muniment.v1.Answer.Question;
import muniment.v1.RecordOuterClass;
import muniment.v1.RecordOuterClass.Record;
import muniment.v1.VerdictOuterClass.Kind;

/** Computes the index terms of records and questions. */
final class IndexTerms {
  private static final int AUTHORISATION = 1;
  private static final int PROVIDER = 2;
  private static final int CONSUMER = 3;
  private static final int DATA_SET = 4;
  private static final int SUBJECT_TAG = 5;
  private static final int LICENCE = 6;
  private static final int HOLDER_TAG = 7;
  private static final int EXCHANGE = 8;
  private static final int STREAM = 9;
  private static final int CERTIFICATE = 10;
  private static final int FLAG = 11;
  private static final int CONFIDENTIAL = 12;
  private static final int KIND = 13;

  private final Suite suite;
  private final Stub stub;
  private final Set<ByteString> keys =
      new TreeSet<>(ByteString.unsignedLexicographicalComparator());

  private IndexTerms(Suite suite, Stub stub) {
    this.suite = suite;
    this.stub = stub;
  }

  /** Returns the terms digest. The record is null if the ledger wrote it. */
  static ByteString digest(Suite suite, Stub stub, ByteString blind, Record record) {
    IndexTerms terms = new IndexTerms(suite, stub);
    terms.addStub();
    if (record != null) {
      terms.addRecord(record);
    }
    ByteString salt = suite.labelled("salt", blind).substring(0, 16);
    return suite.labelled("terms", salt, ByteString.copyFrom(terms.keys));
  }

  /** Returns the keys of the terms that come from a record. */
  static Set<ByteString> keysOf(Suite suite, Stub stub, Record record) {
    IndexTerms terms = new IndexTerms(suite, stub);
    terms.addRecord(record);
    return terms.keys;
  }

  /** Returns the keys of each list of terms that a question sets. */
  static List<Set<ByteString>> keysOf(Suite suite, Question question) {
    Map<Integer, List<?>> lists =
        Map.of(
            AUTHORISATION, question.getAuthorisationsList(),
            PROVIDER, question.getProvidersList(),
            CONSUMER, question.getConsumersList(),
            DATA_SET, question.getDataSetsList(),
            SUBJECT_TAG, question.getSubjectTagsList(),
            LICENCE, question.getLicencesList(),
            HOLDER_TAG, question.getHolderTagsList(),
            EXCHANGE, question.getExchangesList(),
            CERTIFICATE, question.getCertificatesList());
    return lists.entrySet().stream()
        .filter(list -> !list.getValue().isEmpty())
        .map(
            list ->
                list.getValue().stream()
                    .map(value -> key(suite, list.getKey(), bytesOf(value)))
                    .collect(Collectors.toSet()))
        .collect(toUnmodifiableList());
  }

  private void addStub() {
    for (long flags = stub.verdict(); flags != 0; flags &= flags - 1) {
      add(FLAG, number(Long.numberOfTrailingZeros(flags), 1));
    }
    if (stub.kind() != Kind.KIND_ACCESS_EXECUTED_VALUE
        && stub.kind() != Kind.KIND_DATA_DELIVERED_VALUE) {
      add(KIND, number(stub.kind(), 1));
    }
  }

  private void addRecord(Record record) {
    add(STREAM, record.getStream().getIdBytes());
    add(CERTIFICATE, record.getActor().getCertificate());
    if (stub.has(Stub.CONFIDENTIAL)) {
      add(CONFIDENTIAL, number(record.getSupervisor(), Integer.BYTES));
    }
    addBody((Message) record.getField(Record.getDescriptor().findFieldByNumber(stub.kind())));
  }

  private void addBody(Message body) {
    for (FieldDescriptor field : body.getDescriptorForType().getFields()) {
      int term = termOf(field.getName());
      if (field.getName().equals("entry") || field.getName().equals("terms")) {
        addBody((Message) body.getField(field));
      } else if (term != 0 && field.isRepeated()) {
        ((List<?>) body.getField(field)).forEach(value -> add(term, bytesOf(value)));
      } else if (term != 0 && body.hasField(field)) {
        add(term, bytesOf(body.getField(field)));
      }
    }
  }

  /** Returns the term field of a body's field, or 0 if it is not indexed. */
  private static int termOf(String field) {
    return switch (field) {
      case "authorisation" -> AUTHORISATION;
      case "provider", "grantor", "issuer" -> PROVIDER;
      case "consumer", "applicant", "grantee", "recipient", "relying" -> CONSUMER;
      case "data_set", "data_sets" -> DATA_SET;
      case "subject_tags" -> SUBJECT_TAG;
      case "licence" -> LICENCE;
      case "holder_tag" -> HOLDER_TAG;
      case "exchange" -> EXCHANGE;
      case "fingerprint" -> CERTIFICATE;
      default -> 0;
    };
  }

  private void add(int term, ByteString value) {
    boolean isHidden = stub.has(Stub.CONFIDENTIAL) && term >= SUBJECT_TAG && term <= HOLDER_TAG;
    if (!value.isEmpty() && !isHidden) {
      keys.add(key(suite, term, value));
    }
  }

  private static ByteString key(Suite suite, int term, ByteString value) {
    return suite.labelled("term", number(term, 1), value);
  }

  private static ByteString bytesOf(Object value) {
    if (value instanceof RecordOuterClass.Leaf leaf) {
      return number(leaf.getIndex(), Long.BYTES);
    }
    if (value instanceof Long leaf) {
      return number(leaf, Long.BYTES);
    }
    return value instanceof String text ? ByteString.copyFromUtf8(text) : (ByteString) value;
  }

  private static ByteString number(long value, int width) {
    byte[] bytes = ByteBuffer.allocate(Long.BYTES).putLong(value).array();
    return ByteString.copyFrom(bytes, Long.BYTES - width, width);
  }
}
