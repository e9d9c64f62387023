//! How a command's error is printed: the error once, then the advice.

use muniment_core::Reason;
use muniment_io::console;

use crate::exit::Exit;

/// An error and its causes on one line.
pub(crate) fn message(error: &anyhow::Error) -> String {
    console::describe(error.as_ref())
}

/// The error itself or its first cause that has a type. Libraries wrap each other's errors.
pub(crate) fn cause<T: std::error::Error + Send + Sync + 'static>(error: &anyhow::Error) -> Option<&T> {
    error.downcast_ref().or_else(|| error.chain().find_map(|cause| cause.downcast_ref()))
}

/// The failed call that caused an error.
pub(crate) fn call(error: &anyhow::Error) -> Option<&muniment_client::Error> {
    cause(error)
}

pub(crate) fn is_not_permitted(error: &anyhow::Error) -> bool {
    call(error).and_then(muniment_client::Error::reason) == Some(Reason::NotPermitted)
}

/// Prints an error followed by its advice, and returns its exit code.
pub(crate) fn report(error: &anyhow::Error, advice: &[String]) -> Exit {
    let exit = Exit::of(error);
    if exit == Exit::OutputClosed {
        return exit;
    }
    // If stderr is closed, only the exit code is left to report the failure.
    console::note(text(error, advice)).map_or(exit, |()| exit)
}

fn text(error: &anyhow::Error, advice: &[String]) -> String {
    let mut lines = vec![format!("muniment: {}", message(error))];
    lines.extend(advice.iter().map(|line| format!("muniment: {line}")));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use std::io;

    use muniment_client::{Error, OptionsError};
    use muniment_core::RequestId;
    use muniment_core::trust::TrustFile;
    use muniment_import::ImportError;
    use muniment_log_parser::FileError;

    use super::*;

    #[test]
    fn a_cause_is_printed_once() {
        let source = || io::Error::other("disk on fire");
        let plain = anyhow::Error::new(source()).context("read a").context("scene 4");
        assert_eq!(message(&plain), "scene 4: read a: disk on fire");

        let quoted = FileError::Corrupt { file: "a.gz".to_owned(), source: source() };
        let alone = quoted.to_string();
        assert_eq!(message(&anyhow::Error::new(quoted).context("scene 4")), format!("scene 4: {alone}"));

        let source = TrustFile::from_json(b"{").expect_err("not a trust file");
        let nested = OptionsError::Trust { file: "trust.json".into(), source };
        let alone = nested.to_string();
        assert_eq!(message(&nested.into()), alone);
    }

    #[test]
    fn the_error_comes_before_the_advice() {
        let (request_id, last) = (RequestId([0; 16]), "no response".to_owned());
        let unknown = Error::OutcomeUnknown { call: "Submit", request_id, tries: 2, last };
        let error = anyhow::Error::new(unknown);
        assert_eq!(Exit::of(&error), Exit::Undecidable);
        let text = text(&error, &["what to do: retry".to_owned()]);
        let lines: Vec<&str> = text.lines().collect();
        assert!(lines[0].ends_with("last error: no response"), "{text}");
        assert_eq!(lines[1..], ["muniment: what to do: retry"]);
    }

    #[test]
    fn an_import_keeps_the_exit_code_and_the_call_of_its_cause() {
        let (request_id, last) = (RequestId([0; 16]), "no response".to_owned());
        let source = Error::OutcomeUnknown { call: "Submit", request_id, tries: 2, last };
        let expected = format!("stopped: {source}");

        let error = anyhow::Error::new(ImportError::Stopped { consequence: "stopped", source });
        assert_eq!((Exit::of(&error), message(&error)), (Exit::Undecidable, expected));
        assert!(call(&error).is_some());

        let closed = ImportError::Io(io::ErrorKind::BrokenPipe.into());
        assert_eq!(Exit::of(&closed.into()), Exit::OutputClosed);
    }

    #[test]
    fn a_refused_certificate_does_not_repeat_its_advice() {
        let (endpoint, why) = ("a:7443".to_owned(), "it is revoked".to_owned());
        let error = Error::CertificateRefused { call: "Submit", endpoint, why };
        assert!(!error.to_string().contains(error.advice()), "{error}");
    }
}
