package muniment.client;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import org.slf4j.LoggerFactory;

/**
 * Creates the files of a state directory so that its owner can use them, whichever user runs this
 * process and whatever its umask. They hold no secret. The Go and Rust libraries do the same.
 */
final class StateFiles {
  private StateFiles() {}

  /** Creates a directory and its missing parents, each like the directory that contains it. */
  static void createDirectories(Path directory) throws IOException {
    if (Files.isDirectory(directory)) {
      return;
    }
    createDirectories(directory.getParent());
    try {
      Files.createDirectory(directory);
      // Anyone may write to /tmp, but must not be able to replace a checkpoint below it.
      share(directory, "rwx------", "rwxrwxr-x");
    } catch (FileAlreadyExistsException e) {
      if (!Files.isDirectory(directory)) {
        throw e;
      }
    }
  }

  /** Creates a file for writing. It fails if the name exists, even as a symbolic link. */
  static FileChannel create(Path file) throws IOException {
    FileChannel channel =
        FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
    share(file, "rw-r--r--", "rw-rw-rw-");
    return channel;
  }

  /**
   * Gives a new file its directory's permissions within these bounds, its group and its owner. A
   * failure is no error: only root may change the owner, and some file systems have no modes.
   */
  private static void share(Path created, String least, String most) {
    if (!created.getFileSystem().supportedFileAttributeViews().contains("posix")) {
      return;
    }
    try (DirectoryStream<Path> directory = Files.newDirectoryStream(created.getParent())) {
      PosixFileAttributes parent =
          Files.readAttributes(created.getParent(), PosixFileAttributes.class);
      Set<PosixFilePermission> mode = PosixFilePermissions.fromString(most);
      mode.retainAll(parent.permissions());
      mode.addAll(PosixFilePermissions.fromString(least));
      PosixFileAttributeView view = viewOf(directory, created);
      view.setPermissions(mode);

      if (!isOwnedLikeParent(created)) {
        view.setGroup(parent.group());
        view.setOwner(parent.owner());
      }
    } catch (IOException e) {
      LoggerFactory.getLogger(StateFiles.class)
          .debug("Cannot give {} to its directory's owner: {}", created, e.toString());
    }
  }

  /** Compares numeric IDs, because the JDK looks up the name of each owner and group. */
  private static boolean isOwnedLikeParent(Path file) throws IOException {
    if (!file.getFileSystem().supportedFileAttributeViews().contains("unix")) {
      return false;
    }
    return Files.readAttributes(file, "unix:uid,gid", LinkOption.NOFOLLOW_LINKS)
        .equals(Files.readAttributes(file.getParent(), "unix:uid,gid"));
  }

  /**
   * The directory's owner could have replaced the file with a symbolic link. The plain view follows
   * that when it sets permissions, despite NOFOLLOW_LINKS, and the secure stream's does not.
   */
  private static PosixFileAttributeView viewOf(DirectoryStream<Path> directory, Path file) {
    return directory instanceof SecureDirectoryStream<Path> secure
        ? secure.getFileAttributeView(
            file.getFileName(), PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
        : Files.getFileAttributeView(file, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS);
  }
}
