package muniment.client;

import com.google.protobuf.ByteString;
import io.grpc.Deadline;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Objects;
import java.util.UUID;
import muniment.verifier.Checkpoint;
import muniment.verifier.InvalidEvidenceException;
import org.bouncycastle.util.encoders.Hex;

/** The last verified checkpoint on disk, in the same file as the Rust client's. */
final class PinFile {
  private final Path file;
  private final Path lockFile;
  private final KnownEpochs epochs;

  /** The last note whose signatures were verified. */
  private volatile ByteString verified;

  PinFile(Path directory, KnownEpochs epochs) {
    String ledger = Hex.toHexString(epochs.trust().ledgerId().toByteArray());
    this.file = directory.toAbsolutePath().resolve(ledger + ".checkpoint");
    this.lockFile = file.resolveSibling(ledger + ".lock");
    this.epochs = epochs;
    requireWritable();
  }

  /** Fails now, because the first checkpoint arrives only after a record is written. */
  private void requireWritable() {
    try {
      StateFiles.createDirectories(file.getParent());
      Path draft = draftName();
      StateFiles.create(draft).close();
      Files.delete(draft);
      Closeable lock = StateLock.tryTake(lockFile);
      if (lock != null) {
        lock.close();
      }
    } catch (IOException e) {
      throw new ConfigurationException(
          "the state directory "
              + file.getParent()
              + " must be writable, or a restarted client would miss a rollback: set `state` to one"
              + " that is",
          e);
    }
  }

  /** Returns the stored checkpoint, not verified, or null if there is none. */
  Checkpoint parse() {
    try {
      return Checkpoint.parse(ByteString.copyFrom(Files.readAllBytes(file)));
    } catch (NoSuchFileException e) {
      return null;
    } catch (IOException e) {
      throw new ConfigurationException("cannot read " + file, e);
    } catch (InvalidEvidenceException e) {
      throw invalid(e);
    }
  }

  /** Returns the stored checkpoint, verified, or null if there is none. */
  Checkpoint read(Deadline deadline) {
    Checkpoint stored = parse();
    if (stored != null) {
      epochs.reach(stored, deadline);
      verify(stored);
    }
    return stored;
  }

  /** Verifies a stored checkpoint against the known epochs. */
  void verify(Checkpoint stored) {
    try {
      if (!stored.note().equals(verified)) {
        epochs.trust().verify(stored);
        verified = stored.note();
      }
    } catch (InvalidEvidenceException e) {
      throw invalid(e);
    }
  }

  private ConfigurationException invalid(InvalidEvidenceException e) {
    return new ConfigurationException(
        file,
        "not a valid checkpoint of this ledger ("
            + e.getMessage()
            + "): remove it only if you know the cause");
  }

  /**
   * Replaces the checkpoint, unless another process changed it. A crash leaves the old or the new
   * file.
   */
  boolean replace(Checkpoint expected, Checkpoint next, Deadline deadline) {
    try {
      StateFiles.createDirectories(file.getParent());
      Closeable lock = StateLock.take(lockFile, deadline);
      try (lock) {
        if (!Objects.equals(parse(), expected)) {
          return false;
        }
        write(next);
        return true;
      }
    } catch (IOException e) {
      throw new ConfigurationException("cannot write " + file, e);
    }
  }

  private Path draftName() {
    return file.resolveSibling(".checkpoint-" + UUID.randomUUID());
  }

  private void write(Checkpoint next) throws IOException {
    Path draft = draftName();
    try {
      try (FileChannel channel = StateFiles.create(draft)) {
        next.note().writeTo(Channels.newOutputStream(channel));
        channel.force(true);
      }
      Files.move(draft, file, StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException e) {
      Files.deleteIfExists(draft);
      throw e;
    }
    verified = next.note();
    // The rename is durable once its directory is. Windows cannot open a directory.
    if (file.getFileSystem().supportedFileAttributeViews().contains("posix")) {
      try (FileChannel directory = FileChannel.open(file.getParent())) {
        directory.force(true);
      }
    }
  }
}
