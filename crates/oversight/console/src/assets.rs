//! The explorer's files. `cargo xtask explorer` builds them from `explorer/`.

use std::io;

use axum::Router;
use axum::http::{HeaderMap, header};
use axum::response::IntoResponse as _;
use axum::routing::get;
use flate2::Compression;

use crate::gzip;

const SCRIPT: &str = "text/javascript; charset=utf-8";

/// Path, media type and content. The offline verifier is a download: it has its own content security policy.
const FILES: [(&str, &str, &[u8]); 4] = [
    ("/", "text/html; charset=utf-8", include_bytes!("../assets/index.html")),
    ("/app.js", SCRIPT, include_bytes!("../assets/app.js")),
    ("/app.css", "text/css; charset=utf-8", include_bytes!("../assets/app.css")),
    ("/verifier.html", "application/octet-stream", include_bytes!("../assets/verifier.html")),
];

/// The path and content of each script that `app.js` imports. Their names change with their contents.
const CHUNKS: &[(&str, &[u8])] = &include!("../assets/chunks.rs.in");

pub(crate) fn routes() -> io::Result<Router> {
    let chunks = CHUNKS.iter().map(|&(path, content)| (path, SCRIPT, content));

    FILES.into_iter().chain(chunks).try_fold(Router::new(), |router, (path, media_type, content)| {
        let compressed = gzip::compressed(content, Compression::default())?;
        let serve = move |headers: HeaderMap| async move {
            let media_type = [(header::CONTENT_TYPE, media_type)];
            if gzip::is_accepted(&headers) {
                (media_type, [(header::CONTENT_ENCODING, "gzip")], compressed).into_response()
            } else {
                (media_type, content).into_response()
            }
        };
        Ok(router.route(path, get(serve)))
    })
}
