//! A bureau's everyday records about sharing data, for the command line and the console (`docs/sharing.md`).
//!
//! Owns: turning typed names and terms, or a sheet of them, into a [`Draft`], and the present state of catalogue entries,
//! applications and grants. Everything starts from a [`Sharing`].
//!
//! Guarantees: records are permanent, so a name that is unknown or ambiguous gives a [`Refusal`], never a guess.
//! A change keeps all that it does not name, including confidentiality. States follow from verified records.
//!
//! Must never: write to a ledger, print, or decide anything that is the rules' to decide.
//!
//! # Dossiers
//!
//! A *dossier* is a catalogue entry, application, grant, objection or recall, with the records that change or
//! answer it. Index terms cannot find dossiers, so a member lists them (`ListDossiers`).
//!
//! - This crate computes a dossier's present state from its records. Each of those is proven, but the list is
//!   not proven complete: the client trusts one member not to omit any.
//! - Another bureau chooses how long a list is, so clients hold one page at a time. The watcher only counts,
//!   commands sort their rows in a temporary file, and the console keeps [`Shares`] of the rows for each
//!   bureau.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]
#![expect(clippy::missing_errors_doc, reason = "the error types list the causes")]

pub mod access;
pub mod application;
pub mod calendar;
pub mod catalogue;
mod choices;
pub mod correction;
mod draft;
mod error;
pub mod grant;
mod history;
pub mod hold;
pub mod licence;
mod limits;
mod names;
pub mod objection;
mod pages;
pub mod recall;
mod scope;
mod shares;
mod sharing;
pub mod sheet;
pub mod typed;
pub mod waiting;
mod warning;

pub use draft::Draft;
pub use error::{Error, Refusal, RefusalCode, RefusalKind, Result};
pub use history::Event;
pub use shares::Shares;
pub use sharing::Sharing;
pub use warning::{Warning, WarningCode, Warnings};
