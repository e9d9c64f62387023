//! A console as a process, called as its proxy would call it.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use muniment_demo::Process;
use serde_json::Value;

use crate::bureaus::Bureaus;

pub(super) const ROLES: [&str; 8] =
    ["reader", "responder", "grantor", "supervisor", "exporter", "applicant", "approver", "enquirer"];
pub(super) const OWN_PAGE: &str =
    "Host: console.example\r\nOrigin: https://console.example\r\nX-Muniment-Console: 1\r\n";

/// The subject of the person who has only this role.
pub(super) fn subject(role: &str) -> String {
    format!("Subject-Of-{role}")
}

pub(super) struct Response {
    pub(super) status: u16,
    pub(super) body: Vec<u8>,
}

impl Response {
    pub(super) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_default()
    }

    #[track_caller]
    pub(super) fn ok(&self) -> Value {
        assert_eq!(self.status, 200, "{}", String::from_utf8_lossy(&self.body));
        self.json()
    }

    /// The code of a refusal, or else its class.
    #[track_caller]
    pub(super) fn why(&self) -> String {
        let json = self.json();
        json["code"]
            .as_str()
            .or(json["class"].as_str())
            .unwrap_or_else(|| panic!("{}: {json}", self.status))
            .to_owned()
    }
}

fn request(route: &str, headers: &str, body: &[u8]) -> Vec<u8> {
    let head = format!("POST /api/{route} HTTP/1.0\r\n{headers}Content-Length: {}\r\n\r\n", body.len());
    [head.as_bytes(), body].concat()
}

pub(super) fn post(
    mut stream: impl Read + Write,
    route: &str,
    headers: &str,
    body: impl AsRef<[u8]>,
) -> Response {
    let request = request(route, headers, body.as_ref());
    // A refusal may come before the whole body is read.
    let mut response = Vec::new();
    drop(stream.write_all(&request));
    drop(stream.read_to_end(&mut response));
    let end = response.windows(4).position(|it| it == b"\r\n\r\n").unwrap();
    Response {
        status: str::from_utf8(&response[9..12]).unwrap().parse().unwrap(),
        body: response[end + 4..].to_vec(),
    }
}

/// Also returns the first line that the server prints, which is empty if it fails to start.
pub(super) fn start_server(command: &mut Command) -> (Process, String) {
    let mut process = Process::spawn(command.stdout(Stdio::piped())).unwrap();
    let line = process.read_line().unwrap().unwrap_or_default();
    (process, line)
}

pub(super) struct Console {
    pub(super) dir: PathBuf,
    _process: Process,
}

impl Console {
    /// Has a certificate with the role `console`, and one person for each role.
    pub(super) fn start(bureaus: &Bureaus, code: &str) -> Self {
        Self::start_with(bureaus, code, "")
    }

    pub(super) fn start_with(bureaus: &Bureaus, code: &str, options: &str) -> Self {
        Self::start_as(bureaus, code, "console", options)
    }

    /// `role` is that of its certificate.
    pub(super) fn start_as(bureaus: &Bureaus, code: &str, role: &str, options: &str) -> Self {
        let files = "muniment --config $CODE/contexts.toml tag keys $CODE/console/keys --from 2026
            munimentd setup issue $CODE --client console --role $ROLE --whole-bureau
            muniment --config $CODE/console/contexts.toml context set console --trust trust.json --founding founding \\
              --certificate $CODE/clients/console.pem --key $CODE/clients/console.key --state $CODE/console/state";
        bureaus.run(code, &format!("ROLE={role}\n{files}")).expect_code(0);
        Self::serve(bureaus, code, options)
    }

    /// The directory `CODE/console` must have the keys, and a contexts file with the context `console`.
    pub(super) fn serve(bureaus: &Bureaus, code: &str, options: &str) -> Self {
        let (dir, staff) =
            (bureaus.at(&format!("{code}/console")), ROLES.map(|it| format!("{} = [{it:?}]\n", subject(it))));
        let settings = "contexts = 'contexts.toml'\ncontext = 'console'\nsocket = 'socket'\nkeys = 'keys'\n\
            address = 'https://console.example'\n[staff]\n";
        fs::write(dir.join("console.toml"), format!("{settings}{}", staff.concat())).unwrap();
        Self::run(bureaus, code, options, &[])
    }

    /// Kills it, and starts it with the same settings.
    pub(super) fn restart(self, bureaus: &Bureaus, code: &str) -> Self {
        self.restart_with(bureaus, code, &[])
    }

    pub(super) fn restart_with(self, bureaus: &Bureaus, code: &str, environment: &[(&str, &str)]) -> Self {
        drop(self);
        Self::run(bureaus, code, "", environment)
    }

    fn run(bureaus: &Bureaus, code: &str, options: &str, environment: &[(&str, &str)]) -> Self {
        let dir = bureaus.at(&format!("{code}/console"));
        let mut serve = bureaus.shell(
            code,
            &format!("exec muniment --deadline 15 explore --serve $CODE/console/console.toml {options}"),
        );
        serve.env("XDG_STATE_HOME", dir.join("state")).envs(environment.iter().copied());
        let (process, line) = start_server(serve.stderr(File::create(dir.join("log")).unwrap()));
        let console = Self { dir, _process: process };
        assert!(line.starts_with("listening on"), "{}", console.log());
        console
    }

    pub(super) fn log(&self) -> String {
        fs::read_to_string(self.dir.join("log")).unwrap()
    }

    pub(super) fn edit(&self, from: &str, to: &str) {
        let file = self.dir.join("console.toml");
        fs::write(&file, fs::read_to_string(&file).unwrap().replace(from, to)).unwrap();
    }

    /// Lists a further person, who has all the roles that a department's staff can have.
    pub(super) fn add_person(&self, name: &str, acts_for: &[&str]) {
        let roles = Vec::from_iter(ROLES.into_iter().filter(|role| *role != "supervisor"));
        self.edit(
            "[staff]",
            &format!("[staff]\n{} = {{ acts_for = {acts_for:?}, roles = {roles:?} }}", subject(name)),
        );
    }

    pub(super) fn call_with_bytes(&self, role: &str, route: &str, body: &[u8]) -> Response {
        let headers = format!("{OWN_PAGE}X-Forwarded-User: {}\r\n", subject(role));
        post(UnixStream::connect(self.dir.join("socket")).unwrap(), route, &headers, body)
    }

    pub(super) fn send(&self, route: &str, headers: &str, body: &Value) -> Response {
        post(UnixStream::connect(self.dir.join("socket")).unwrap(), route, headers, body.to_string())
    }

    pub(super) fn call(&self, role: &str, route: &str, body: &Value) -> Response {
        self.call_with_bytes(role, route, body.to_string().as_bytes())
    }

    /// Sends a call whose response is lost when the connection is dropped.
    pub(super) fn call_without_reading(&self, role: &str, route: &str, body: &Value) -> UnixStream {
        let headers = format!("{OWN_PAGE}X-Forwarded-User: {}\r\n", subject(role));
        let mut stream = UnixStream::connect(self.dir.join("socket")).unwrap();

        stream.write_all(&request(route, &headers, body.to_string().as_bytes())).unwrap();
        stream
    }

    /// Returns the request that confirms it.
    #[track_caller]
    pub(super) fn prepare(&self, role: &str, route: &str, body: &Value) -> Value {
        serde_json::json!({"id": self.call(role, &format!("prepare/{route}"), body).ok()["id"]})
    }

    /// Returns the first leaf that it wrote.
    #[track_caller]
    pub(super) fn write(&self, role: &str, route: &str, body: &Value) -> u64 {
        self.call(role, "confirm", &self.prepare(role, route, body)).ok()["leaves"][0].as_u64().unwrap()
    }

    #[track_caller]
    pub(super) fn refusal(&self, role: &str, route: &str, body: &Value) -> String {
        self.call(role, &format!("prepare/{route}"), body).why()
    }
}
