//! The console grants, and gets the citizens' tag keys, only if the operator chooses that.

use std::collections::BTreeMap;
use std::fs;

use muniment_core::tag::TagKey;
use muniment_io::tag_keys;
use serde_json::Value;

use super::{AGAIN, assert_has, contents, finished, run};
use crate::bureaus::Bureaus;

const SYSTEMD: &str = "--to systemd";
const KUBERNETES: &str = "--to kubernetes --image muniment:1 --proxy-image proxy:1";
const TAG: &str = "muniment --config hefei/contexts.toml tag";

type Files = BTreeMap<String, Vec<u8>>;

/// Hefei's directory, deployed with a console and without either choice.
fn with_console(platform: &str) -> Bureaus {
    let bureaus = finished();
    let deploy = format!(
        "OAUTH2_PROXY_CLIENT_SECRET=secret {AGAIN} {platform} --console https://console.example \
         --console-issuer https://provider.example \
         --console-certificate hefei/client.pem --console-key hefei/client.key"
    );

    assert_has(&run(&bureaus, &deploy).expect_code(0).stdout, "as console/console");
    bureaus
}

fn deploy(bureaus: &Bureaus, options: &str) -> String {
    run(bureaus, &format!("{AGAIN} {options}")).expect_code(0).stdout
}

/// Returns the error, and checks that the directory is as it was.
fn refusal(bureaus: &Bureaus, options: &str) -> String {
    let before = contents(&bureaus.at("hefei"));
    let refused = run(bureaus, &format!("{AGAIN} {options}")).expect_code(1);

    assert!(contents(&bureaus.at("hefei")) == before, "{}", refused.stderr);
    refused.stderr
}

/// Gives the only person one role.
fn set_role(bureaus: &Bureaus, role: &str) {
    let file = "hefei/console/console.toml";
    run(bureaus, &format!("sed -i '/^li = /d' {file}; echo 'li = [\"{role}\"]' >>{file}")).expect_code(0);
}

fn generated(bureaus: &Bureaus, dir: &str) -> Files {
    contents(&bureaus.at(&format!("hefei/deploy/generated/{dir}")))
}

/// The URI in the certificate that systemd's console gets.
fn deployed_identity(bureaus: &Bureaus) -> String {
    let file = "hefei/deploy/generated/etc/muniment-console/tls.crt";
    run(bureaus, &format!("openssl x509 -in {file} -noout -ext subjectAltName")).expect_code(0).stdout
}

/// The `subject_keys` in the deployed settings.
fn keys_setting(console: &Files) -> String {
    let settings = String::from_utf8_lossy(&console["console.toml"]);
    let value = settings.lines().find_map(|line| line.strip_prefix("subject_keys = "));

    value.unwrap().trim_matches('"').to_owned()
}

/// The values that the overlay appends to a list in the console's pod.
fn appended(bureaus: &Bureaus, list: &str) -> Vec<Value> {
    let text = fs::read(bureaus.at("hefei/deploy/generated/member/kustomization.yaml")).unwrap();
    let overlay: Value = serde_json::from_slice(&text).unwrap();
    let path = format!("/spec/template/spec/{list}/-");

    let mut values = Vec::new();
    for patch in overlay["patches"].as_array().unwrap() {
        let operations: Value = serde_json::from_str(patch["patch"].as_str().unwrap()).unwrap();
        if patch["target"]["name"] == "muniment-console" && operations[0]["path"] == path {
            values.push(operations[0]["value"].clone());
        }
    }
    values
}

/// What the console's pod finds at `subject_keys`.
fn mounted_keys(bureaus: &Bureaus) -> Files {
    let secret = generated(bureaus, "member/muniment-console");
    let mount = appended(bureaus, "containers/0/volumeMounts").remove(0);
    let volume = appended(bureaus, "volumes").remove(0);

    assert_eq!(mount["mountPath"], keys_setting(&secret));
    assert_eq!(mount["name"], volume["name"]);
    assert_eq!(volume["secret"]["secretName"], "muniment-console");

    let items = volume["secret"]["items"].as_array().unwrap();
    let file = |item: &Value| {
        let content = secret[item["key"].as_str().unwrap()].clone();
        (item["path"].as_str().unwrap().to_owned(), content)
    };
    items.iter().map(file).collect()
}

/// What systemd's console finds at `subject_keys`.
fn installed_keys(bureaus: &Bureaus) -> Files {
    let console = "etc/muniment-console";
    let setting = keys_setting(&generated(bureaus, console));

    generated(bureaus, &format!("{console}/{setting}"))
}

#[test]
fn granting_is_chosen_survives_a_renewal_and_can_be_undone() {
    let bureaus = with_console(SYSTEMD);
    let plain_options = fs::read(bureaus.at("hefei/deploy.toml")).unwrap();
    for role in ["applicant", "approver"] {
        set_role(&bureaus, role);
        assert_has(&refusal(&bureaus, ""), &format!("the role {role}, which needs --console-grants"));
    }

    deploy(&bureaus, "--console-grants");
    assert_has(&deployed_identity(&bureaus), "/clerk/console");

    run(&bureaus, "faketime '-300 days' munimentd setup issue hefei --client console").expect_code(0);
    assert_has(&deploy(&bureaus, ""), "as clerk/console");
    assert_has(&refusal(&bureaus, "--console-grants=false"), "needs --console-grants");

    set_role(&bureaus, "grantor");
    deploy(&bureaus, "--console-grants=false");
    assert_has(&deployed_identity(&bureaus), "/console/console");
    assert_eq!(fs::read(bureaus.at("hefei/deploy.toml")).unwrap(), plain_options);
}

#[test]
fn undoing_grants_revokes_every_clerks_certificate_of_the_console() {
    let bureaus = with_console(SYSTEMD);
    let keep = |name: &str| format!("cp hefei/clients/console.pem {name}.pem");
    let script = format!(
        "{AGAIN} --console-grants; {}; munimentd setup issue hefei; {}
        munimentd setup issue hefei --client console-two --role clerk --whole-bureau",
        keep("first"),
        keep("renewed")
    );
    run(&bureaus, &script).expect_code(0);
    deploy(&bureaus, "--console-grants=false");

    let verify = |file: &str| {
        let list = "hefei/deploy/generated/etc/muniment/crls/hefei.crl";
        run(&bureaus, &format!("openssl verify -CAfile hefei/ca.pem -crl_check -CRLfile {list} {file}"))
    };
    for file in ["first.pem", "renewed.pem"] {
        assert_has(&verify(file).stderr, "certificate revoked");
    }
    for file in ["hefei/clients/console.pem", "hefei/clients/console-two.pem"] {
        verify(file).expect_code(0);
    }

    let before = generated(&bureaus, ".");
    deploy(&bureaus, "");
    assert!(generated(&bureaus, ".") == before);
}

#[test]
fn scoped_staff_and_a_second_person_are_deployed() {
    let deployments = [
        (SYSTEMD, "etc/muniment-console", "/var/lib/muniment-console/pending"),
        (KUBERNETES, "member/muniment-console", "/var/lib/muniment/pending"),
    ];

    for (platform, console, pending) in deployments {
        let bureaus = with_console(platform);
        let file = bureaus.at("hefei/console/console.toml");
        let plain = fs::read_to_string(&file).unwrap();
        let list = |rights: &str| {
            fs::write(&file, format!("second_person = 'all'\n{plain}li = {rights}\n")).unwrap()
        };

        for (rights, remedy) in [
            ("{ roles = ['reader'] }", "For a department, write"),
            ("{ roles = ['reader'], acts_for = ['health'] }", "correct `acts_for`"),
            ("{ roles = ['supervisor'], acts_for = ['org:health'] }", "remove that role, or the scope"),
            ("{ roles = ['approver'], acts_for = ['org:health'] }", "needs --console-grants"),
        ] {
            list(rights);
            assert_has(&refusal(&bureaus, ""), remedy);
        }

        deploy(&bureaus, "--console-grants");
        let settings = String::from_utf8(generated(&bureaus, console)["console.toml"].clone()).unwrap();
        assert_has(&settings, &format!("pending = \"{pending}\""));
        assert_has(&settings, "acts_for = [\"org:health\"]");
    }
}

#[test]
fn lookups_need_the_choice_and_the_keys() {
    let bureaus = with_console(SYSTEMD);
    set_role(&bureaus, "enquirer");
    assert_has(&refusal(&bureaus, "--console-grants"), "the role enquirer, which needs --console-lookups");
    assert_has(&refusal(&bureaus, "--console-lookups"), "create the first with `muniment tag keys`");

    run(&bureaus, &format!("{TAG} keys hefei/tag-keys --from 2024")).expect_code(0);
    deploy(&bureaus, "--console-lookups");
    assert_has(&deployed_identity(&bureaus), "/console/console");

    run(&bureaus, "sed -i '1i subject_keys = \"../tag-keys\"' hefei/console/console.toml").expect_code(0);
    assert_has(&refusal(&bureaus, ""), "remove `subject_keys`");

    let report = run(&bureaus, "rm -r hefei/tag-keys; munimentd doctor hefei").expect_code(1).stdout;
    assert_has(&report, "missing or damaged: hefei/tag-keys/index");
}

#[test]
fn systemd_follows_the_citizens_keys() {
    follows_the_citizens_keys(SYSTEMD, "etc/muniment-console", installed_keys);
}

#[test]
fn kubernetes_follows_the_citizens_keys() {
    follows_the_citizens_keys(KUBERNETES, "member/muniment-console", mounted_keys);
}

/// Changes the directory as `tag replace` does. That command needs a member, and none runs here.
fn replace_last_key(bureaus: &Bureaus) {
    let dir = bureaus.at("hefei/tag-keys");
    let mut keys = tag_keys::load(&dir).unwrap();
    let year = keys.years().last().unwrap();

    tag_keys::replace(&dir, &mut keys, year, &TagKey::new([7; 32])).unwrap();
    tag_keys::write_index(&dir, &keys).unwrap();
}

fn follows_the_citizens_keys(platform: &str, console: &str, deployed_keys: fn(&Bureaus) -> Files) {
    let bureaus = with_console(platform);
    let own_keys = || contents(&bureaus.at("hefei/tag-keys"));
    let is_outdated = || run(&bureaus, "munimentd doctor hefei").stdout.contains("index is out of date");
    let plain = generated(&bureaus, ".");

    run(&bureaus, &format!("{TAG} keys hefei/tag-keys --from 2024")).expect_code(0);
    deploy(&bureaus, "");
    assert!(generated(&bureaus, ".") == plain, "the keys were deployed without the choice");

    deploy(&bureaus, "--console-lookups");
    let deployed = generated(&bureaus, console);
    let staff_keys = contents(&bureaus.at("hefei/console/keys"));
    assert!(staff_keys.iter().all(|(name, content)| deployed[name] == *content));
    assert!(deployed_keys(&bureaus) == own_keys());
    assert!(!is_outdated());

    // An interrupted `tag destroy` has changed the index, and left the key's file.
    let destroy = "sed -i 's/^2024 .*/2024 destroyed/' hefei/tag-keys/index";
    run(&bureaus, destroy).expect_code(0);
    replace_last_key(&bureaus);
    assert!(is_outdated());

    deploy(&bureaus, "");
    let mut listed = own_keys();
    let destroyed = listed.remove("2024.key").unwrap();
    assert!(deployed_keys(&bureaus) == listed);
    assert!(generated(&bureaus, ".").values().all(|content| *content != destroyed));

    deploy(&bureaus, "--console-lookups=false");
    assert!(generated(&bureaus, ".") == plain, "a key has stayed behind");
}
