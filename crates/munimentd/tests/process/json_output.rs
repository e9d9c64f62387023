//! With `-o json`, a command prints one JSON document and nothing else.

use std::process::Command;

use serde_json::Value;

#[test]
fn the_commands_that_set_up_a_member_print_json() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let run = |line: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_munimentd"));
        let output = command.current_dir(&dir).args(line.split_whitespace()).output().expect("it runs");
        assert!(output.status.success(), "{line}: {output:?}");
        serde_json::from_slice::<Value>(&output.stdout).unwrap_or_else(|_| panic!("{line}: {output:?}"))
    };
    let ledger = "--origin anhui.example/ledger/test --suite sha256";
    let bureau = "--code hefei --region gbt2260:340100 --trust-domain hefei.example \
                  --peer-address 127.0.0.1:7444 --client-address 127.0.0.1:7443";
    let new = run(&format!("setup new hefei {ledger} {bureau} -o json"));
    assert_eq!(new["founder_file"], "hefei/keys/founder.toml");
    let keys = run(&format!("keys {ledger} {bureau} --ca hefei/ca.pem --out other -o json"));
    assert_eq!(keys["join_request"], "other/join-request");
    let founding = run(&format!("founding {ledger} --out founding hefei/keys/founder.toml --output json"));
    assert!(founding["ledger_id"].is_string(), "{founding}");
    assert_eq!(run("setup finish hefei --founding founding -o json")["ledger_id"], founding["ledger_id"]);
    assert!(
        run("setup -o json issue hefei --client gateway --role reporter --whole-bureau")["message"]
            .is_string()
    );
    assert!(run("init --if-needed --config hefei/munimentd.toml -o json")["data"].is_string());
    assert_eq!(run("config show --config hefei/munimentd.toml -o json")["node"]["value"], "1");
    assert_eq!(run("fsck hefei/data -o json"), run("fsck hefei/data --json"));
    std::fs::create_dir_all(dir.path().join("hefei/data/raft")).expect("it can be marked as used");
    let restore = "backup restore none --config hefei/munimentd.toml --if-needed -o json";
    assert_eq!(run(restore)["restored"], false);
}
