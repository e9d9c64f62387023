//! Tests that each crate uses only the folders that `docs/internals/architecture.md` allows it.

use std::path::Path;
use std::process::Command;

use serde_json::Value;

/// Each of these chains is in the order of use: a folder may use itself and those before it.
const CHAINS: [&[&str]; 2] = [&["shared", "client", "recording", "oversight", "dev"], &["shared", "node"]];

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("the tests lie in the project")
}

/// The folder of a library. `None` for a program, a test or a tool.
fn folder_of(crate_dir: &Path) -> Option<&str> {
    let within = crate_dir.strip_prefix(root().join("crates")).ok()?;
    within.parent()?.to_str().filter(|folder| !folder.is_empty())
}

fn may_use(user: &str, used: Option<&str>) -> bool {
    CHAINS.iter().any(|chain| {
        let position = |folder: &str| chain.iter().position(|known| *known == folder);
        matches!((used.and_then(position), position(user)), (Some(used), Some(user)) if used <= user)
    })
}

fn packages() -> Vec<Value> {
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let output = Command::new(cargo)
        .args(["metadata", "--no-deps", "--offline", "--format-version", "1"])
        .current_dir(root())
        .output()
        .expect("cargo metadata runs");

    let metadata: Value = serde_json::from_slice(&output.stdout).expect("metadata is JSON");
    metadata["packages"].as_array().expect("packages is a list").clone()
}

#[test]
fn a_library_uses_only_its_own_folder_and_earlier_ones() {
    assert!(!may_use("node", Some("client")) && !may_use("dev", Some("node")) && !may_use("dev", None));

    let mut allowed = 0;
    let mut forbidden = Vec::new();
    for package in packages() {
        let manifest = Path::new(package["manifest_path"].as_str().unwrap());
        let Some(folder) = folder_of(manifest.parent().unwrap()) else { continue };

        for dependency in package["dependencies"].as_array().unwrap() {
            let Some(path) = dependency["path"].as_str().filter(|_| dependency["kind"] != "dev") else {
                continue;
            };

            if may_use(folder, folder_of(Path::new(path))) {
                allowed += 1;
            } else {
                forbidden.push(format!("{} uses {}", package["name"], dependency["name"]));
            }
        }
    }

    assert_eq!(forbidden, [""; 0]);
    assert!(allowed > 0, "no library was found");
}
