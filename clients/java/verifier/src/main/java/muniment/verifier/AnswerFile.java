package muniment.verifier;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static muniment.verifier.InvalidEvidenceException.require;
import static muniment.verifier.Outcome.MALFORMED;
import static muniment.verifier.Outcome.UNDECIDABLE;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.function.Consumer;
import muniment.v1.Answer.AnswerHead;
import muniment.v1.Answer.AnswerPage;

/**
 * A saved answer: a title, a head line, and a line for each page. It has no size limit, so only one
 * page is in memory at a time.
 *
 * <pre>{@code
 * List<Leaf> leaves = new ArrayList<>();
 * AnswerVerifier answer = AnswerFile.verify(trust, Path.of("lawyers.answer"), leaves::add);
 * }</pre>
 */
public final class AnswerFile {
  static final int LINE_BYTES_MAX = 8 << 20;

  private static final String TITLE_START = "muniment/answer@";
  private static final String TITLE = TITLE_START + "v1";
  private static final String WHITE_SPACE = " \t\f\r";

  /** The three bytes of U+FEFF in UTF-8. */
  private static final String BYTE_ORDER_MARK = "\u00ef\u00bb\u00bf";

  private final InputStream input;
  private long number;
  private boolean isAtEnd;

  private AnswerFile(InputStream input) {
    this.input = new BufferedInputStream(input);
  }

  /**
   * Verifies a saved answer as {@code muniment verify} does. The action gets the leaves of each
   * page once that page is verified. They are the complete answer only if this method returns.
   *
   * @return the finished verifier, which has the question, the checkpoint and the signers
   * @throws InvalidEvidenceException with the first step that fails
   */
  public static AnswerVerifier verify(TrustFile trust, Path file, Consumer<? super Leaf> action)
      throws IOException, InvalidEvidenceException {
    try (InputStream input = Files.newInputStream(file)) {
      return verify(trust, input, action);
    }
  }

  /** As {@link #verify(TrustFile, Path, Consumer)}. It does not close the stream. */
  public static AnswerVerifier verify(
      TrustFile trust, InputStream input, Consumer<? super Leaf> action)
      throws IOException, InvalidEvidenceException {
    AnswerFile file = new AnswerFile(input);
    String title = file.nextLine();
    require(title.startsWith(TITLE_START), MALFORMED, "the first line is not that of an answer");
    require(title.equals(TITLE), UNDECIDABLE, "the answer is of a later format");
    AnswerHead head =
        file.decode(file.nextLine(), "head ", AnswerHead.parser(), AnswerHead.getDescriptor());
    AnswerVerifier answer = AnswerVerifier.of(trust, head);
    for (String line = file.nextLine(); !line.isEmpty(); line = file.nextLine()) {
      AnswerPage page = file.decode(line, "page ", AnswerPage.parser(), AnswerPage.getDescriptor());
      answer.page(page).forEach(action);
    }
    answer.finish();
    return answer;
  }

  /** Returns the first two lines of a file, each with its newline. */
  public static String headLines(AnswerHead head) {
    return TITLE + "\nhead " + encode(head) + "\n";
  }

  /** Returns the line of a page, with its newline. */
  public static String pageLine(AnswerPage page) {
    return "page " + encode(page) + "\n";
  }

  /** Leaves out the fields of a later schema, which a newer member may have sent. */
  private static String encode(Message message) {
    try {
      Parser<? extends Message> known = DiscardUnknownFieldsParser.wrap(message.getParserForType());
      return Base64.getEncoder()
          .encodeToString(known.parseFrom(message.toByteString()).toByteArray());
    } catch (InvalidProtocolBufferException e) {
      throw new IllegalStateException("cannot parse a message that was just encoded", e);
    }
  }

  private <M extends Message> M decode(
      String line, String keyword, Parser<M> parser, Descriptor type)
      throws InvalidEvidenceException {
    try {
      require(line.startsWith(keyword), MALFORMED, "expected " + keyword + "and base64");
      ByteString bytes = Lines.base64(line.substring(keyword.length()));
      return Canonical.decode(parser, type, bytes, MALFORMED);
    } catch (InvalidEvidenceException e) {
      throw new InvalidEvidenceException(e.outcome(), "line " + number + ": " + e.reason());
    }
  }

  /** Returns the next line that is not blank, a character for each byte, or "" at the end. */
  private String nextLine() throws IOException, InvalidEvidenceException {
    String line = "";
    while (line.isEmpty() && !isAtEnd) {
      number++;
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      int next;
      while ((next = input.read()) >= 0 && next != '\n') {
        if (bytes.size() == LINE_BYTES_MAX) {
          throw new InvalidEvidenceException(MALFORMED, "line " + number + " has more than 8 MiB");
        }
        bytes.write(next);
      }
      isAtEnd = next < 0;
      line = trim(bytes.toString(ISO_8859_1));
    }
    return line;
  }

  /** Removes what mail and editors add to a line. */
  private static String trim(String line) {
    int start = line.startsWith(BYTE_ORDER_MARK) ? BYTE_ORDER_MARK.length() : 0;
    int end = line.length();
    while (start < end && WHITE_SPACE.indexOf(line.charAt(start)) >= 0) {
      start++;
    }
    while (start < end && WHITE_SPACE.indexOf(line.charAt(end - 1)) >= 0) {
      end--;
    }
    return line.substring(start, end);
  }
}
