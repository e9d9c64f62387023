package muniment.client;

import io.grpc.Deadline;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.Semaphore;
import org.slf4j.LoggerFactory;

/**
 * The lock that every library takes to replace the checkpoint in a state directory.
 *
 * <p>On Unix, the Go and Rust libraries use flock(2). The JDK's file locks use fcntl(2), and on
 * Linux the two kinds ignore each other. So the JDK's lock serves only on Windows, where all three
 * use the same kind, and where flock cannot be called.
 */
final class StateLock {
  private static final long POLL_MS = 2;
  private static final boolean HAS_FLOCK = loadFlock();

  /** The JDK's locks belong to the process, so clients in one JVM take turns. */
  private static final Semaphore TURN = new Semaphore(1);

  private StateLock() {}

  /** Waits for the lock. Closing the result releases it. */
  static Closeable take(Path file, Deadline deadline) throws IOException {
    try {
      for (Closeable held = tryTake(file); ; held = tryTake(file)) {
        if (held != null) {
          return held;
        }
        if (deadline.isExpired()) {
          throw new UnavailableException(
              "the deadline passed while another client held the lock on " + file, null);
        }
        Thread.sleep(POLL_MS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new UnavailableException("the thread was interrupted while waiting for " + file, e);
    }
  }

  /** Returns the lock, or null if another client has it. */
  static Closeable tryTake(Path file) throws IOException {
    create(file);
    if (HAS_FLOCK && file.getFileSystem() == FileSystems.getDefault()) {
      return Flock.tryLock(file);
    }
    if (!TURN.tryAcquire()) {
      return null;
    }
    FileChannel channel = null;
    boolean isHeld = false;
    try {
      FileChannel opened = FileChannel.open(file, StandardOpenOption.WRITE);
      channel = opened;
      isHeld = opened.tryLock() != null;
      return isHeld ? () -> release(opened) : null;
    } finally {
      if (!isHeld) {
        release(channel);
      }
    }
  }

  private static void create(Path file) throws IOException {
    if (Files.isRegularFile(file)) {
      return;
    }

    try {
      StateFiles.create(file).close();
    } catch (FileAlreadyExistsException e) {
      if (!Files.isRegularFile(file)) {
        throw new IOException(file + " is not a regular file", e);
      }
    }
  }

  private static void release(FileChannel channel) throws IOException {
    try {
      if (channel != null) {
        channel.close();
      }
    } finally {
      TURN.release();
    }
  }

  private static boolean loadFlock() {
    if (System.getProperty("os.name").startsWith("Windows")) {
      return false;
    }
    try {
      Flock.load();
      return true;
    } catch (ExceptionInInitializerError e) {
      LoggerFactory.getLogger(StateLock.class)
          .warn(
              "Cannot call flock ({}): do not share the state directory with another program",
              e.getCause().toString());
      return false;
    }
  }
}
