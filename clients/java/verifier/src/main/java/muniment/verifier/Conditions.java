package muniment.verifier;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.Set;
import muniment.v1.Answer.Question;
import muniment.v1.RecordOuterClass.Period;

/** Decides which leaves match a question. Times are unsigned milliseconds. */
final class Conditions {
  private final Suite suite;
  private final Question question;

  /** A match has one key of each set. */
  private final List<Set<ByteString>> terms;

  Conditions(Suite suite, Question question) {
    this.suite = suite;
    this.question = question;
    terms = IndexTerms.keysOf(suite, question);
  }

  /** Returns whether a match depends on more than a leaf's stub. */
  boolean needRecords() {
    return question.hasOccurred() || !terms.isEmpty();
  }

  boolean match(Leaf leaf) {
    Stub stub = leaf.parsedStub();
    long until = leaf.message().map(record -> record.getOccurredAt().getUntilMs()).orElse(0L);
    return (question.getFlagsAny() == 0 || (question.getFlagsAny() & stub.verdict()) != 0)
        && allows(question.getKindsList(), stub.kind())
        && allows(question.getSubmittersList(), stub.submitter())
        && (!question.hasAccepted() || overlaps(question.getAccepted(), stub.acceptedAtMs(), 0))
        && (!question.hasOccurred() || overlaps(question.getOccurred(), stub.occurredAtMs(), until))
        && (terms.isEmpty() || hasTerms(leaf));
  }

  private boolean hasTerms(Leaf leaf) {
    Set<ByteString> keys =
        leaf.message()
            .map(record -> IndexTerms.keysOf(suite, leaf.parsedStub(), record))
            .orElse(Set.of());
    return terms.stream().allMatch(wanted -> wanted.stream().anyMatch(keys::contains));
  }

  private static boolean allows(List<Integer> values, int value) {
    return values.isEmpty() || values.contains(value);
  }

  /** A span whose {@code until} is 0 is one millisecond long. */
  private static boolean overlaps(Period period, long from, long until) {
    long last = until != 0 ? until - 1 : from;
    return Long.compareUnsigned(period.getFromMs(), last) <= 0
        && (period.getToMs() == 0 || Long.compareUnsigned(from, period.getToMs()) < 0);
  }
}
