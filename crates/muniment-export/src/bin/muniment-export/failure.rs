//! How an error ends the program. The exit codes are those of `muniment`.

use std::process::ExitCode;

use muniment_client::{Class, Error, OptionsError, QueryError};
use muniment_export::Fault;
use muniment_io::{UsageError, console};

pub(crate) fn report(error: &anyhow::Error) -> ExitCode {
    let message = console::describe(error.as_ref());
    console::note(format_args!("muniment-export: {message}")).ok();

    // The Parquet library keeps only the text of some errors.
    let is_disk_full = ["No space left", "quota exceeded"].iter().any(|text| message.contains(text));
    let of_disk = is_disk_full.then_some("free some space, and run it again; the earlier files are whole");
    if let Some(advice) =
        of_disk.or_else(|| error.chain().find_map(|cause| cause.downcast_ref()).map(Error::advice))
    {
        console::note(format_args!("muniment-export: what to do: {advice}")).ok();
    }

    ExitCode::from(match class_of(error) {
        Class::Other => 1,
        Class::Malformed => 2,
        Class::Tampered => 3,
        Class::NotFound => 4,
        Class::Unavailable => 5,
        Class::NotPermitted => 6,
        Class::Conflict => 7,
    })
}

fn class_of(error: &anyhow::Error) -> Class {
    let of_call =
        error.downcast_ref().map(Error::class).or_else(|| error.downcast_ref().map(QueryError::class));
    let of_read = error.downcast_ref().map(muniment_reader::Error::class);

    match error.downcast_ref() {
        Some(Fault::Changed(_)) => Class::Tampered,
        Some(Fault::Undecidable(_)) => Class::Unavailable,

        None if error.is::<UsageError>() || error.is::<OptionsError>() => Class::Malformed,
        None => of_call.or(of_read).unwrap_or(Class::Other),
    }
}
