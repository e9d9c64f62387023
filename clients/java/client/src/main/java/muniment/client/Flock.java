package muniment.client;

import com.sun.jna.Native;
import com.sun.jna.Platform;
import com.sun.jna.Pointer;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;

/**
 * Calls flock(2). Files are opened with fopen(3), because the flags of open(2) are not portable.
 */
final class Flock {
  private static final int LOCK_EX = 2;
  private static final int LOCK_NB = 4;

  private Flock() {}

  /** Binds the native methods, or throws. */
  static void load() {
    Native.register(Flock.class, Platform.C_LIBRARY_NAME);
  }

  /** Locks an existing file until the result is closed. Returns null if it is already locked. */
  static Closeable tryLock(Path file) throws IOException {
    // Only NFS needs write access for the lock, and another user's file may not give that.
    Pointer stream = fopen(file.toString(), "r+e");
    if (stream == null) {
      stream = fopen(file.toString(), "re");
    }
    if (stream == null) {
      throw new IOException("cannot open " + file + ": errno " + Native.getLastError());
    }
    if (flock(fileno(stream), LOCK_EX | LOCK_NB) == 0) {
      Pointer locked = stream;
      return () -> fclose(locked);
    }
    int errno = Native.getLastError();
    fclose(stream);
    int wouldBlock = Platform.isLinux() ? 11 : 35;
    if (errno != wouldBlock) {
      throw new IOException("cannot lock " + file + ": errno " + errno);
    }
    return null;
  }

  private static native Pointer fopen(String path, String mode);

  private static native int fileno(Pointer stream);

  private static native int flock(int descriptor, int operation);

  private static native int fclose(Pointer stream);
}
