//! The tests in `tests/integrations/outbox`, which run the Go and Java outboxes against PostgreSQL and
//! MariaDB.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::part::{self, Outcome};
use crate::{clients, tools};

/// Runs all tests.
pub(crate) fn test(root: &Path) -> Outcome {
    go_test(root).map_or_else(|error| Outcome::broken(&error), |mut go| part::go_test(go.arg(".")))
}

/// Runs the tests that use MariaDB on conda-forge's MySQL instead.
pub(crate) fn mysql(root: &Path) -> Outcome {
    let tests = || {
        let prefix = tools::conda(root, "mysql", &["mysql-server", "mysql-client"])?;
        let prefix = prefix.ok_or("MySQL comes from conda-forge: install micromamba")?;
        let mut go = go_test(root)?;
        go.env("MUNIMENT_MYSQL_BIN", prefix.join("bin"));
        Ok(part::go_test(go.args(["-run=Portable", "-skip=/postgresql", "."])))
    };
    tests().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// The command of `cargo xtask bench outbox`.
pub(crate) fn measure(root: &Path) -> Result<Command, String> {
    let mut go = go_test(root)?;
    go.env("MUNIMENTD", tools::release_programs()?.join("munimentd"));
    go.args(["-run=^$", "-bench=Relay", "-benchtime=30000x", "."]);
    Ok(go)
}

fn go_test(root: &Path) -> Result<Command, String> {
    clients::java_build(root)?;
    debian_programs()?;
    let mut go = clients::go_test(&root.join("tests/integrations/outbox"), &tools::long_programs()?);
    go.env("MUNIMENT_POSTGRES_BIN", postgres()?);
    go.env("MUNIMENT_CLASSPATH", clients::java_dependencies(root, "tests")?);
    Ok(go)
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
