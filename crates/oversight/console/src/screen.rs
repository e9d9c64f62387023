//! Keeps a person's number out of a page's address.
//!
//! A search puts what was typed into the address, and so into the browser's history, before any member can refuse
//! it. The page therefore asks here first. This call reaches no member, and its refusal does not quote the text.

use axum::response::Response;
use bytes::Bytes;
use muniment_core::personal_data::find_in_serial;
use muniment_core::spelling::spellings;
use muniment_core::v1::Time;
use serde::Deserialize;

use crate::api::respond;
use crate::failure::{Code, Failure, invalid};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Request {
    texts: Vec<String>,
    /// The search's period. An exchange ID with a date in that period may look like a resident's number.
    period_ms: Option<[u64; 2]>,
}

/// Refuses texts that contain what members would refuse in a code as a person's number.
pub(crate) async fn screen(body: Bytes) -> Result<Response, Failure> {
    let Request { texts, period_ms } = serde_json::from_slice(&body).map_err(invalid)?;
    let period = period_ms.map(|[from_ms, until_ms]| Time { from_ms, until_ms });

    // A valid identifier, such as a credit code or a declared serial number, may look like one by chance.
    let mut free_texts = texts.iter().filter(|text| spellings(text).is_err());

    match free_texts.find_map(|text| find_in_serial(text, period)) {
        Some(found) => {
            Err(Failure::refused(Code::PersonalSearch, format!("a search has {found}: remove it")))
        }
        None => respond(&()),
    }
}
