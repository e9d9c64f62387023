//! Reads files that should be small. A large file given by mistake, such as a log, is refused at once.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

/// The largest configuration, contexts, founder or key file, in bytes.
const TEXT_BYTES_MAX: usize = 1024 * 1024;

/// Reads a whole file or pipe of at most `bytes_max` bytes.
///
/// # Errors
/// The I/O error, or [`io::ErrorKind::FileTooLarge`]. The caller adds the file's name.
pub fn read_small(path: impl AsRef<Path>, bytes_max: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take((bytes_max as u64).saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() > bytes_max {
        let message = format!("it is larger than {bytes_max} bytes; check that it is the right file");
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, message));
    }
    Ok(bytes)
}

/// Reads a UTF-8 text of at most 1 MiB.
///
/// # Errors
/// As [`read_small`], or [`io::ErrorKind::InvalidData`].
pub fn read_small_text(path: impl AsRef<Path>) -> io::Result<String> {
    String::from_utf8(read_small(path, TEXT_BYTES_MAX)?).map_err(|error| {
        let message =
            format!("it is not UTF-8 at byte {}; save it as UTF-8", error.utf8_error().valid_up_to());
        io::Error::new(io::ErrorKind::InvalidData, message)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_up_to_its_limit_and_an_endless_one_is_refused() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, b"ab\xff").unwrap();
        assert_eq!(read_small(&file, 3).unwrap(), b"ab\xff");
        assert_eq!(read_small(&file, 2).unwrap_err().kind(), io::ErrorKind::FileTooLarge);
        assert!(read_small_text(&file).unwrap_err().to_string().contains("not UTF-8 at byte 2"));
        assert_eq!(read_small_text("/dev/zero").unwrap_err().kind(), io::ErrorKind::FileTooLarge);
    }
}
