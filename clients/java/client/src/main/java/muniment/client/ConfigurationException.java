package muniment.client;

import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/** A setting is missing, a file cannot be used, or a member is too old for the call. */
public final class ConfigurationException extends MunimentException {
  private static final long serialVersionUID = 1;

  /** Creates the error with this message. */
  public ConfigurationException(String message) {
    super(message, null);
  }

  ConfigurationException(Path file, String problem) {
    super(file + ": " + problem, null);
  }

  ConfigurationException(String message, Throwable cause) {
    super(message + ": " + (cause instanceof NoSuchFileException ? "no such file" : cause), cause);
  }

  /** Returns the error for a member that lacks something which every supported release has. */
  static ConfigurationException memberTooOld(String call, String endpoint, String lack) {
    return new ConfigurationException(
        call + " at " + endpoint + ": " + lack + ": upgrade the members to 0.6.0 or later first");
  }
}
