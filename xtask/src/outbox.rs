//! The tests in `tests/outbox`, which run the Go and Java outboxes against PostgreSQL and MariaDB.

use std::path::{Path, PathBuf};

use crate::part::{self, Outcome};
use crate::{clients, tools};

/// Runs the tests.
pub(crate) fn test(root: &Path) -> Outcome {
    let tests = || {
        clients::java_build(root)?;
        debian_programs()?;
        let mut go = clients::go_test(root, "tests/outbox")?;
        go.env("MUNIMENT_POSTGRES_BIN", postgres()?);
        go.env("MUNIMENT_CLASSPATH", clients::java_dependencies(root, "tests")?);
        Ok(part::go_test(go.arg(".")))
    };
    tests().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// Installs MariaDB and libfaketime if they are missing. These packages start no service.
pub(crate) fn debian_programs() -> Result<(), String> {
    let needed = [
        ("/usr/sbin/mariadbd", "mariadb-server-core"),
        ("mariadb-dump", "mariadb-client"),
        ("faketime", "faketime"),
    ];
    tools::debian_packages(&needed, "MariaDB and faketime")
}

/// Returns the directory of PostgreSQL's programs, and installs them if they are missing.
pub(crate) fn postgres() -> Result<PathBuf, String> {
    let find = || {
        let versions = std::fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
        versions.map(|version| version.path().join("bin")).filter(|bin| bin.join("initdb").exists()).max()
    };
    if find().is_none() {
        tools::apt_install(&["postgresql"], "PostgreSQL")?;
    }
    find().ok_or_else(|| "/usr/lib/postgresql has no server: install the package postgresql".to_owned())
}
