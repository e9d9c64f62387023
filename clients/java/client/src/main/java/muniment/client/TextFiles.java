package muniment.client;

import java.io.IOException;
import java.nio.charset.CharacterCodingException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Reads the text files that people edit. */
final class TextFiles {
  private TextFiles() {}

  /** Returns a UTF-8 file's text without a byte order mark. */
  static String read(Path file) {
    try {
      String text = Files.readString(file);
      return text.startsWith("\ufeff") ? text.substring(1) : text;
    } catch (CharacterCodingException e) {
      throw new ConfigurationException(file, "the file is not UTF-8 text");
    } catch (IOException e) {
      throw new ConfigurationException("cannot read " + file, e);
    }
  }
}
