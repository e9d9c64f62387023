//! A ledger in which Hefei has two departments, each with a certificate that acts only for it.

mod logs;
mod sharing;

use std::fs;
use std::process::Command;

use muniment_client::contexts::{Context, Contexts};
use muniment_core::ActsFor;
use muniment_core::acts_for::URI_SEGMENT;
use serde_json::Value;

use crate::ledger::{Ledger, json};
use crate::muniment::{Ended, ended};

pub(crate) const HEALTH: &str = "org:hefei-health";
pub(crate) const POLICE: &str = "org:hefei-police";
/// Bozhou's party.
pub(crate) const CIVIL: &str = "org:bozhou-civil";

/// The contexts `health` and `police` are clients with a scope. The others are those of `munimentd dev --auditor`.
pub(crate) struct Departments {
    pub(crate) ledger: Ledger,
}

impl Departments {
    pub(crate) fn start() -> Self {
        let departments = Self { ledger: Ledger::of_members("3 --auditor") };

        departments.add_parties("hefei", &[HEALTH, POLICE]);
        departments.add_parties("bozhou", &[CIVIL]);
        departments.issue("health", "client", &[HEALTH]);
        departments.issue("police", "client", &[POLICE]);
        departments
    }

    /// Runs a command whose arguments have no spaces, in the ledger's directory.
    pub(crate) fn run(&self, context: &str, line: &str) -> Ended {
        let mut command = self.ledger.command(context);
        ended(command.args(line.split_whitespace()).current_dir(&self.ledger.dir).env("TZ", "CST-8"))
    }

    /// The result of a command that must succeed.
    #[track_caller]
    pub(crate) fn json(&self, context: &str, line: &str) -> Value {
        json(&self.run(context, &format!("{line} -o json")).expect_code(0))
    }

    pub(crate) fn add_parties(&self, bureau: &str, names: &[&str]) {
        let proposal = self.json("hefei-admin", &format!("party add {bureau} {}", names.join(" ")));
        self.run("bozhou-admin", &format!("proposal approve {}", proposal["leaf"])).expect_code(0);
    }

    /// Gives Hefei a scoped certificate and a context, both called `name`. All such files are in `clients`, as
    /// after `setup issue`. Issuing it again changes its scope, and keeps its state and its import key.
    pub(crate) fn issue(&self, name: &str, role: &str, scope: &[&str]) {
        let dir = self.ledger.dir.join("clients");
        fs::create_dir_all(&dir).unwrap();

        let scope = ActsFor::new(scope.iter().copied()).unwrap().encode();
        let uri = format!("spiffe://hefei.dev.anhui.example/{role}/{name}/{URI_SEGMENT}/{scope}");
        let arguments = format!(
            "req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN={name} \
             -CA ../hefei/ca.pem -CAkey ../hefei/ca.key -keyout {name}.key -out {name}.pem \
             -addext subjectAltName=URI:{uri} -addext extendedKeyUsage=clientAuth -addext keyUsage=digitalSignature"
        );
        ended(Command::new("openssl").args(arguments.split_whitespace()).current_dir(&dir)).expect_code(0);

        let file = self.ledger.config();
        let mut contexts = Contexts::read(&file).unwrap();
        let context = Context {
            certificate: dir.join(format!("{name}.pem")),
            key: dir.join(format!("{name}.key")),
            state: Some(dir.join(format!("{name}-state"))),
            import_key: None,
            ..contexts.contexts["hefei"].clone()
        };
        contexts.contexts.insert(name.to_owned(), context);
        contexts.write(&file).unwrap();
    }
}
