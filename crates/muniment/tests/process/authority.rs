//! A time-stamp authority on loopback, which answers with `openssl ts`.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;

use crate::muniment::ended;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/support/evidence/authority.sh");

/// Creates an authority in `dir`, whose CA is `ca.pem`. `key` is `rsa` or `p256`.
pub(crate) fn create(dir: &Path, key: &str) {
    ended(Command::new("sh").arg(SCRIPT).arg(dir).arg(key)).expect_code(0);
}

/// Serves the authority in `dir` until this process ends, and returns its URL.
pub(crate) fn serve(dir: &Path) -> String {
    let dir = dir.to_owned();
    serve_with("200 OK", move |query| {
        fs::write(dir.join("query"), query).unwrap();
        let arguments = ["ts", "-reply", "-config", "tsa.cnf", "-queryfile", "query"];
        Command::new("openssl").args(arguments).current_dir(&dir).output().unwrap().stdout
    })
}

/// As [`serve`], for a server that answers every request with this page.
pub(crate) fn serve_page(status: &'static str, page: &'static str) -> String {
    serve_with(status, move |_| page.into())
}

fn serve_with(status: &'static str, reply: impl Fn(Vec<u8>) -> Vec<u8> + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut stream in listener.incoming().map(Result::unwrap) {
            let body = reply(query(&stream));
            write!(
                stream,
                "HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n",
                body.len()
            )
            .unwrap();
            stream.write_all(&body).unwrap();
        }
    });
    url
}

fn query(stream: &TcpStream) -> Vec<u8> {
    let mut reader = BufReader::new(stream);
    let lines = reader.by_ref().lines().map(|line| line.unwrap().to_lowercase());
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    assert!(head.iter().any(|line| line == "content-type: application/timestamp-query"), "{head:?}");
    let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")).unwrap();
    let mut query = vec![0; length.parse().unwrap()];
    reader.read_exact(&mut query).unwrap();
    query
}
