package muniment.client;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.VarHandle;
import java.nio.charset.Charset;
import java.nio.file.Path;

/**
 * Calls flock(2). Files are opened with fopen(3), because the flags of open(2) are not portable.
 */
final class Flock {
  private static final int LOCK_EX = 2;
  private static final int LOCK_NB = 4;
  private static final int EWOULDBLOCK = System.getProperty("os.name").equals("Linux") ? 11 : 35;

  /** The encoding in which the JDK passes file names to the system. */
  private static final Charset FILE_NAMES =
      Charset.forName(System.getProperty("sun.jnu.encoding", System.getProperty("native.encoding")));

  /** A function with this option takes a first argument in which it saves its errno. */
  private static final Linker.Option SAVES_ERRNO = Linker.Option.captureCallState("errno");

  private static final VarHandle ERRNO =
      Linker.Option.captureStateLayout().varHandle(MemoryLayout.PathElement.groupElement("errno"));
  private static final MethodHandle FOPEN =
      function("fopen", FunctionDescriptor.of(ADDRESS, ADDRESS, ADDRESS), SAVES_ERRNO);
  private static final MethodHandle FILENO =
      function("fileno", FunctionDescriptor.of(JAVA_INT, ADDRESS));
  private static final MethodHandle FLOCK =
      function("flock", FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT), SAVES_ERRNO);
  private static final MethodHandle FCLOSE =
      function("fclose", FunctionDescriptor.of(JAVA_INT, ADDRESS));

  private Flock() {}

  /** Initialises the class, which fails if the JVM denies native access. */
  static void load() {}

  /** Locks an existing file until the result is closed. Returns null if it is already locked. */
  static Closeable tryLock(Path file) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment state = arena.allocate(Linker.Option.captureStateLayout());
      MemorySegment stream = open(file, arena, state);
      if ((int) call(FLOCK, state, call(FILENO, stream), LOCK_EX | LOCK_NB) == 0) {
        return () -> call(FCLOSE, stream);
      }

      call(FCLOSE, stream);
      if (errno(state) != EWOULDBLOCK) {
        throw new IOException("cannot lock " + file + ": errno " + errno(state));
      }
      return null;
    }
  }

  private static MemorySegment open(Path file, Arena arena, MemorySegment state)
      throws IOException {
    // An arena encodes strings only in the standard charsets, and GB 18030 is not among them.
    MemorySegment name = arena.allocateFrom(JAVA_BYTE, (file + "\0").getBytes(FILE_NAMES));

    // Only NFS needs write access for the lock, and another user's file may not give that.
    for (String mode : new String[] {"r+e", "re"}) {
      MemorySegment stream = (MemorySegment) call(FOPEN, state, name, arena.allocateFrom(mode));
      if (!stream.equals(MemorySegment.NULL)) {
        return stream;
      }
    }
    throw new IOException("cannot open " + file + ": errno " + errno(state));
  }

  private static int errno(MemorySegment state) {
    return (int) ERRNO.get(state, 0L);
  }

  @SuppressWarnings("restricted") // Native access is this class's purpose.
  private static MethodHandle function(
      String name, FunctionDescriptor signature, Linker.Option... options) {
    Linker linker = Linker.nativeLinker();
    return linker.downcallHandle(linker.defaultLookup().findOrThrow(name), signature, options);
  }

  private static Object call(MethodHandle function, Object... arguments) {
    try {
      return function.invokeWithArguments(arguments);
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new AssertionError("a C function throws no checked exception", e);
    }
  }
}
