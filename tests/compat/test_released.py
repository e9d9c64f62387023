"""The current programs against what each release stored and offered."""

import contextlib
import json
import re
import shutil
import unittest

import breaks
import released_fields

import fixture
import interface
from cluster import BUREAUS, SMALL_LOG, directory, event, run, scratch, wait_until
from licences import store_bytes

PROGRAMS = directory("MUNIMENT_PROGRAMS")
# A release's package lacked the other side's report of a record with a finding. These leaves are Bozhou's reports of
# the exchanges "matched", "mismatched" and "corrected", and its correction of the last. Leaves 38 and 39 are
# the catalogue entries that give the data sets' titles.
ADDED_TO_PACKAGE = {
    ("cbd94cdc", "opaque"): [32, 33, 36, 37],
    ("62ff261a", "opaque"): [32, 33, 36, 37, 38, 39],
    ("62ff261a", "question"): [38, 39],
}
REGISTER_KIND = re.compile(r'^kind = "(licence_issued|authorisation_granted|catalogue_published)"', re.MULTILINE)


class Unchanged(fixture.SharedLedger):
    """These tests append nothing."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        fixture.allow_imports(cls.cluster, cls.release)

    def test_imported_rows_are_not_written_again(self):
        size = self.size()
        for case in ("with the release's import state", "with the import key alone"):
            for command in self.answers["imports"]:
                counts = self.cluster.json("hefei", *command.split())
                self.assertGreater(counts["rows"], 0)
                # A registry's export can have a row that a later one of the same licence supersedes.
                known = counts["duplicates"] + counts.get("superseded", 0)
                self.assertEqual((counts["appended"], known), (0, counts["rows"]), case)
            shutil.rmtree(self.home / "ledger/state")
        self.assertEqual(self.size(), size)

    def test_mappings_and_configuration_files_are_accepted(self):
        free = self.cluster.reserve("config-check", "client", "peer", "internal")
        ports = [f"--set={port}.listen={address}" for port, address in free.items()]
        for bureau in self.cluster.bureaus:
            check = [PROGRAMS / "munimentd", "config", "check", f"--config=ledger/{bureau}/munimentd.toml"]
            run([*check, *ports], self.home)
        (self.home / "empty").touch()
        for mapping in (self.home / "mappings").iterdir():
            cited = [f"--cite={name}=0" for name in set(re.findall(r'cite = "(\w+)"', mapping.read_text()))]
            options = ["--mapping", mapping, "--terminal", "www", "--dry-run", *cited]
            if re.search(r"^holder_tag\b", mapping.read_text(), re.MULTILINE):
                options += ["--tag-keys", "permit-keys"]

            # A register's empty export is refused, but only after its mapping has been accepted.
            if REGISTER_KIND.search(mapping.read_text()):
                refused = self.cluster.muniment("hefei", "record", "import", "empty", *options, code=2)
                self.assertIn("empty: has no rows", refused.stderr)
            else:
                self.cluster.muniment("hefei", "record", "import", "empty", *options)


class Continued(fixture.SharedLedger):
    """These tests append records, but none that another test's results depend on."""

    def test_new_records_are_judged_by_the_old_state_and_verify_with_the_old_trust_file(self):
        size = self.size()
        used = self.cluster.json("hefei", "record", "get", str(self.answers["leaves"]["used"]))["record"]
        for bureau, grant, flags in (("hefei", "granted", []), ("bozhou", "revoked", ["A03"]), ("wuhu", "granted", [])):
            cited = {"exchange": f"new-{bureau}", "authorisation": {"index": self.answers["leaves"][grant]}}
            record = event("access_executed", used["access_executed"] | cited)
            submitted = self.cluster.submit(bureau, record, "--receipt", "receipt.txt")
            self.assertEqual(submitted["flags"], flags, bureau)
            self.cluster.muniment(bureau, "verify", "receipt.txt", "--trust", "ledger/trust.json")
        judged = self.answers.get("judged", [])
        for case in judged:
            self.assertEqual(self.cluster.submit("hefei", event(case["kind"], case["body"]))["flags"], case["flags"])
        self.cluster.stop_all()
        for bureau in self.cluster.bureaus:
            self.assertGreaterEqual(self.cluster.fsck(bureau)["leaves"], size)
        self.cluster.start_all()
        self.assertEqual(self.size("wuhu"), size + 3 + len(judged))


class Interface(fixture.SharedLedger):
    """What programs and scripts for the previous release rely on. These tests append records."""

    @classmethod
    def before_start(cls):
        # Issuing a licence needs this year's tag key.
        cls.cluster.muniment("hefei", "tag", "keys", "tag-keys")

        # `muniment anchor` takes only a recent token, so a second authority stamps the stored note again.
        fixture.create_authority(cls.home, ca="new-tsa.pem")
        shutil.copy(cls.home / fixture.time_stamp(cls.home, "stamped.note"), cls.home / "stamped.reply")
        with (cls.home / "tsa.pem").open("a") as trusted:
            trusted.write((cls.home / "new-tsa.pem").read_text())

    def test_exit_codes_and_json_fields_are_all_there(self):
        intended = breaks.of("fields", self.release)
        differences = released_fields.settled_differences(self.cluster, intended, self.answers["fields"])

        for verb, current in fixture.proposal_fields(self.cluster).items():
            lost = set(self.answers["proposal"][verb]) - set(current)
            differences += [f"proposal {verb}: lacks {field}" for field in sorted(lost)]

        for command, released in self.answers.get("fields once", {}).items():
            differences += released_fields.differences(self.cluster, intended, command, released)
        intended.assert_exactly(differences)

    def test_commands_flags_configuration_keys_and_metrics_are_all_there(self):
        replica = self.cluster.start_replica(fixture.JOINED)
        self.addCleanup(self.cluster.stop, replica)
        self.cluster.wait_ready()
        self.cluster.json(replica, "record", "list", "--limit", "1")

        released = (self.release / "interface.txt").read_text().splitlines()
        hidden = interface.hidden_flags(PROGRAMS, released)
        intended = breaks.of("interface", self.release)

        def differences():
            return interface.breaks(released, interface.of(self.cluster) + hidden)

        # The last step reports what is still missing.
        with contextlib.suppress(AssertionError):
            fixture.assert_eventually_none(lambda: intended.unexcused(differences()))
        intended.assert_exactly(differences())

    def test_a_program_written_against_the_rust_client_works(self):
        run([PROGRAMS / f"examples/client_{self.release.name}", self.home / "ledger", *self.cluster.endpoints])


def assert_quota_carries_over(test, cluster, bureau, access):
    """The release counted 8 of 10 rows. Checks include them, but only the rows since the adoption raise A09."""
    check = [f"--{name.replace('_', '-')}={access[name]}" for name in ("provider", "consumer", "data_set", "purpose")]
    check.append(f"--authorisation={access['authorisation']['index']}")
    for rows, flags, code in ((2, [], 0), (3, ["A09"], 7)):
        checked = cluster.muniment(bureau, "access", "check", *check, f"--rows={rows}", "--output=json", code=code)
        test.assertEqual(json.loads(checked.stdout)["flags"], flags)
    for rows, flags in ((10, []), (1, ["A09"])):
        body = access | {"exchange": f"upgraded-{rows}", "rows": rows}
        test.assertEqual(cluster.submit(bureau, event("access_executed", body))["flags"], flags)


class Apart:
    """These tests need a ledger of their own, or none."""

    def test_it_adopts_the_newest_rules_and_keeps_every_verdict(self):
        cluster, answers = fixture.open_ledger(self.addCleanup, self.release, PROGRAMS)
        cluster.start_all()
        before = [(row["leaf"], row["rules"], row["flags"]) for row in cluster.records("hefei")]
        cluster.adopt_rules(fixture.NEWEST_RULES)
        used = cluster.json("hefei", "record", "get", str(answers["leaves"]["used"]))["record"]["access_executed"]
        # Wuhu takes over what Hefei recorded in this name under the release.
        fixture.approve(cluster, "wuhu", cluster.json("wuhu-admin", "party", "add", "wuhu", used["provider"]))
        differences = []
        for case in answers.get("judged", []):
            if case["flags"] == ["A09"] and self.release not in fixture.SINCE_0_4:
                assert_quota_carries_over(self, cluster, "wuhu", case["body"])
            elif (flags := cluster.submit("wuhu", event(case["kind"], case["body"]))["flags"]) != case["flags"]:
                name = case["body"].get("exchange") or case["body"]["licence"]
                differences.append(f"{case['kind']} {name}: {case['flags']} became {flags}")
        breaks.of("adopted", self.release).assert_exactly(differences)
        cited = {"authorisation": {"index": answers["leaves"]["granted"]}}
        cluster.submit("wuhu", event("authorisation_revoked", cited))
        late = event("access_executed", used | cited | {"exchange": "late"})
        self.assertEqual(cluster.submit("hefei", late)["flags"], ["A03"])
        after = [(row["leaf"], row["rules"], row["flags"]) for row in cluster.records("hefei")]
        self.assertEqual((after[: len(before)], after[-1][1]), (before, fixture.NEWEST_RULES))
        cluster.stop_all()
        cluster.muniment("hefei", "audit", "run", "--dir=ledger/hefei/data", "--founding=ledger/founding")

    def test_rows_that_now_give_other_records_are_not_written_again(self):
        cluster = fixture.unpack(self.release, scratch(self), PROGRAMS, "imports")
        self.addCleanup(cluster.kill_all)
        cluster.start_all()
        fixture.allow_imports(cluster, self.release)
        size = len(cluster.records("hefei"))
        for case in ("with the release's import state", "with the import key alone"):
            for command in fixture.corrected_imports(fixture.LOGS.parents[2] / "mappings"):
                counts = cluster.json("hefei", *command)
                self.assertEqual((counts["appended"], counts["duplicates"]), (0, counts["rows"]), (case, command))
            shutil.rmtree(cluster.home / "ledger/state")
        self.assertEqual(len(cluster.records("hefei")), size)
        if self.release.name == fixture.FIRST:
            self.check_changed_logs(cluster, size)

    def check_changed_logs(self, cluster, size):
        # A log that has grown gets its new rows once, as today's records. One equals a row that the release wrote.
        log, mapping = (fixture.LOGS / "without-ids.csv").read_text(), fixture.LOGS / "gateway.toml"
        (cluster.home / "grown.csv").write_text(f"{log}{log.splitlines()[-1]}\n2026-12-04 09:33,clinic ,d\n")
        for appended in (2, 0):
            counts = cluster.json("hefei", "record", "import", "grown.csv", "--mapping", mapping)
            self.assertEqual(counts["appended"], appended)
        consumers = [row["record"]["access_executed"]["consumer"] for row in cluster.records("hefei")[size:]]
        self.assertEqual(consumers, ["org:clinic"] * 2)
        # A record stands for one row, and only if the release wrote it. `Purpose` is a column that it did not see.
        log = (fixture.LOGS / "with-ids.csv").read_text()
        header, row = log.splitlines()[0], "2026-12-03 09:30,clinic,d"
        for text in (f"{log}a,{row},care\n", f"{header}\nnew,{row},\n", f"{header}\nnew,{row},marketing\n"):
            (cluster.home / "more.csv").write_text(text)
            for appended in (1, 0):
                counts = cluster.json("hefei", "record", "import", "more.csv", "--mapping", mapping)
                self.assertEqual(counts["appended"], appended, text)
        (cluster.home / "edited.toml").write_text(mapping.read_text().replace("org:health", "org:edited"))
        counts = cluster.json("hefei", "record", "import", fixture.LOGS / "with-ids.csv", "--mapping", "edited.toml")
        self.assertEqual(counts["appended"], counts["rows"])


class Since03(fixture.SharedLedger):
    """Party lists, tag keys, time stamps and certificates, as stored since 0.3.0. These tests append records."""

    def test_only_the_owner_decides_in_a_listed_name(self):
        terms = {"grantee": "org:new", "data_sets": ["http:example-vaccinations"], "valid": {"from_ms": 1}}
        for bureau, grantor, code in (
            ("bozhou", "org:example", 7),
            ("hefei", "org:housing", 7),
            ("hefei", "org:example", 0),
        ):
            record = json.dumps(event("authorisation_granted", terms | {"grantor": grantor}))
            self.cluster.muniment(bureau, "record", "submit", "-", stdin=record, code=code)

    def test_tag_keys_get_further_years_and_find_the_same_records(self):
        question = next(question for question in self.answers["values"] if " tag usage " in question)
        (keys,) = re.findall(r"--keys (\S+)", question)
        shutil.copytree(self.home / keys, self.home / "more-keys")
        last = int(max(file.stem for file in self.home.glob("tag-keys/*.key")))
        self.cluster.muniment("hefei", "tag", "keys", "more-keys", "--until", str(last + 1))
        self.assertTrue((self.home / f"more-keys/{last + 1}.key").exists())
        self.assertFalse((self.home / "more-keys/2023.key").exists(), "a destroyed key is not made again")
        current = fixture.answer(self.cluster, question.replace(keys, "more-keys"))
        released = self.answers["values"][question]["output"]
        self.assertEqual(list(interface.differences(released["uses"], current["output"]["uses"])), [])

    def test_a_new_package_has_the_stored_stamps_and_the_same_records(self):
        for stored, options in self.answers["packages"].items():
            self.cluster.muniment("hefei", "evidence", "export", stored, *options.split())
            verify = ["--trust", "ledger/trust.json", *([] if stored == "opaque" else ["--tsa-ca", "tsa.pem"])]
            released, current = (
                self.cluster.json("hefei", "verify", package, *verify, "--report", "report.html")["package"]
                for package in (f"packages/{stored}", stored)
            )
            self.assertTrue(released["stamps"], stored)
            self.assertEqual(current["stamps"], released["stamps"], stored)
            # Since 0.4.0, a package also has the receipts that prove its bureaus' names.
            if self.release not in fixture.SINCE_0_4:
                current["records"] = [record for record in current["records"] if not record["proves_name"]]

            added = ADDED_TO_PACKAGE.get((self.release.name, stored), [])
            # A new package also proves the names of the bureaus that only sign.
            known = {record["leaf"] for record in released["records"]}.union(added)
            current["records"] = [
                record for record in current["records"] if record["leaf"] in known or not record["proves_name"]
            ]
            kept = [record for record in current["records"] if record["leaf"] not in added]
            self.assertEqual(kept, released["records"], stored)
            gained = {record["leaf"]: record["matches"] for record in current["records"] if record not in kept}
            self.assertEqual(gained, dict.fromkeys(added, False), stored)

    def test_the_outside_auditor_works_renews_its_certificate_and_loses_the_old_one(self):
        cluster = self.cluster
        # The upgrade step for a context with several endpoints.
        cluster.muniment("outside", "context", "set", "outside", "--trusted-member=hefei.dev.anhui.example")

        # An outside certificate lasts ten years at most. After that, only the renewal can be tested.
        expiry = ["openssl", "x509", "-checkend", "86400", "-in", "ledger/outside/outside.pem"]
        if run(expiry, self.home, code=None).returncode == 0:
            self.check_auditor()
        request = cluster.json("outside", "outside", "request", "--founding=roster", "--bureau=100", "--out=renewed")
        admit = ["outside", "admit", "renewed.request", "--bureau=100", "--fingerprint", request["fingerprint"]]
        for command in (admit, ["outside", "revoke", str(self.answers["leaves"]["outside"])]):
            proposal = cluster.json("hefei-admin", *command)
            self.assertEqual(set(self.answers["outside proposal"]) - interface.fields(proposal), set())
            fixture.approve(cluster, "hefei", proposal)
        wait_until(
            "it is refused", lambda: cluster.muniment("outside", "record", "get", "0", code=None).returncode == 6
        )
        renewed = ["--certificate=renewed.pem", "--key=renewed.key", "--admission-key=renewed.admission.key"]
        cluster.muniment("outside", "context", "set", "outside", *renewed)
        self.check_auditor()

    def check_auditor(self):
        question = ["query", "--data-set", "dataset:residents", "--kind", "access_executed"]
        found = self.cluster.json("outside", *question)
        self.assertEqual({row["submitter"] for row in found if not row["withheld"]}, {1, 2, 3})
        self.cluster.submit("outside", event("annotated", {"target": {"index": found[0]["leaf"]}, "note": "audited"}))

    def test_the_revocation_list_refuses_and_the_backup_certificate_continues_the_backup(self):
        cluster, own = self.cluster, self.home / "ledger" / fixture.JOINED
        cluster.add_context(fixture.JOINED, fixture.JOINED)
        cluster.muniment(fixture.JOINED, "record", "get", "0")
        retired = ["--certificate", own / "clients/retired.pem", "--key", own / "clients/retired.key"]
        cluster.muniment(fixture.JOINED, "context", "set", fixture.JOINED, *retired)
        cluster.muniment(fixture.JOINED, "record", "get", "0", code=6)

        member = f"--set=member.address={cluster.addresses[fixture.JOINED]['client']}"
        cluster.munimentd("backup", "create", "backup", "--config", own / "backup/munimentd.toml", member)
        self.assertGreaterEqual(fixture.backup_report(cluster)["leaves"], self.answers["history"]["records"])

    def test_packages_and_tag_keys_of_every_suite_give_the_same_results(self):
        for suite in ("blake3", "sha256", "sm3"):
            stored = self.release / "receipts" / suite
            released = json.loads((stored / "offline.json").read_text())
            for command, printed in released["printed"].items():
                current = run([PROGRAMS / "muniment", *command.split()], stored, released["input"]).stdout
                current = current if isinstance(printed, str) else json.loads(current)
                self.assertEqual(list(interface.differences(printed, current)), [], (suite, command))


class Since04(fixture.SharedLedger):
    """Object stores, a licence registry and a revocation, as stored since 0.4.0. These tests append records."""

    @classmethod
    def before_start(cls):
        cls.stores = set(cls.home.glob("ledger/*/data/state/*"))

    def use(self, bureau, licence):
        body = {"licence": f"licence:{licence}", "issuer": "bureau:hefei", "relying": f"bureau:{bureau}"}
        return self.cluster.submit(bureau, event("licence_used", body | {"mode": "LICENCE_USE_SHOWN"}))["flags"]

    def test_members_judge_by_their_stored_object_stores(self):
        for bureau in BUREAUS:
            flags = [self.use(bureau, licence) for licence in ("renewed", "suspended", "revoked")]
            self.assertEqual(flags, [[], ["L01"], ["L01"]], bureau)
            # With the default settings, a state of this size would never spill.
            self.assertGreater(store_bytes(self.cluster, bureau), 0, bureau)
        self.assertEqual(set(self.home.glob("ledger/*/data/state/*")), self.stores)

    def test_the_import_refuses_an_older_export_and_writes_the_changes_of_a_later_one(self):
        fixture.allow_imports(self.cluster, self.release)
        older, _, later = (command.split() for command in self.answers["registry"])
        self.cluster.muniment("hefei", *older, code=2)
        self.assertEqual((self.use("hefei", "valid"), self.use("hefei", "expired")), ([], ["L01"]))

        self.assertEqual(self.cluster.json("hefei", *later)["appended"], 2)
        self.assertEqual((self.use("hefei", "valid"), self.use("hefei", "expired")), (["L01"], []))

    def test_a_certificate_that_the_ledger_revoked_is_refused(self):
        self.cluster.add_context(fixture.JOINED, fixture.JOINED)
        for name, code in (("watcher", 0), ("leaked", 6)):
            issued = self.home / "ledger" / fixture.JOINED / "clients" / name
            identity = [f"--certificate={issued}.pem", f"--key={issued}.key"]
            self.cluster.muniment(fixture.JOINED, "context", "set", fixture.JOINED, *identity)
            self.cluster.muniment(fixture.JOINED, "record", "get", "0", code=code)


class Rules4(unittest.TestCase):
    """The ledger of 0.3.0 adopts the newest rules. Hefei provides to Bozhou, and Wuhu supervises."""

    PARTIES = {"provider": "bureau:hefei", "consumer": "bureau:bozhou", "data_set": "dataset:quota"}
    SERVED = {"side": "SIDE_PROVIDER", "outcome": "OUTCOME_SUCCEEDED"}

    def test_replies_cases_and_the_new_count_begin_at_adoption_and_survive_a_snapshot_and_a_restart(self):
        release = next(it for it in fixture.RELEASES if it.name == "cbd94cdc")
        self.cluster, answers = fixture.open_ledger(self.addCleanup, release, PROGRAMS)
        cluster = self.cluster
        cluster.settings += SMALL_LOG
        cluster.start_all()
        # Bozhou reads the counters of its own member alone, which will install the snapshot.
        cluster.add_context("bozhou", "bozhou")
        # The leader's bureau fills the log, and the one that joined may lead.
        cluster.add_context(fixture.JOINED, fixture.JOINED)
        self.adopt(answers)
        entry = json.loads(cluster.muniment("hefei", "record", "example", "catalogue_published").stdout)
        entry["catalogue_published"] |= {key: self.PARTIES[key] for key in ("provider", "data_set")}
        cluster.submit("hefei", entry)
        self.finish_exchanges(*self.begin_exchanges("at-once"))

        cluster.stop("bozhou")
        before_snapshot, before_restart = map(self.begin_exchanges, ("snapshot", "restart"))
        fixture.purge_log(cluster)
        cluster.start_all()
        self.finish_exchanges(*before_snapshot)
        self.assertIn("the snapshot is fetched and verified", (cluster.home / "bozhou.log").read_text())

        # The first halves never were in the Raft log of Bozhou's member, so only its stored state has them.
        cluster.stop_all()
        cluster.start_all()
        self.finish_exchanges(*before_restart)

        self.assertEqual(fixture.history(cluster, "hefei", records=answers["history"]["records"]), answers["history"])
        cluster.stop_all()
        cluster.muniment("hefei", "audit", "run", "--dir=ledger/bozhou/data", "--founding=ledger/founding")

    def adopt(self, answers):
        cluster, quota = self.cluster, answers["leaves"]["quota"]
        roles = {"number": 3, "name": "Wuhu", "region": "gbt2260:340200", "roles": ["ROLE_SUPERVISOR"]}
        for bureau in BUREAUS:
            cluster.submit(f"{bureau}-admin", event("bureau_updated", roles))
        claim = str(self.report("access_executed", self.SERVED | {"exchange": "claim"})["leaf"])
        deny = ["bozhou", "finding", "deny", claim, "--text=not ours"]
        case = ["wuhu", "case", "open", claim, "--against=bozhou", "--type=outside-grant"]
        case += ["--answer-by=2199-01-01", "--ground=no grant"]
        size = len(cluster.records("hefei"))
        for command in (deny, case):
            refused = cluster.muniment(*command, code=None)
            self.assertNotEqual(refused.returncode, 0, command)
            self.assertRegex(refused.stderr, r"(?s)version 4.*cluster upgrade")
        self.assertEqual(len(cluster.records("hefei")), size)

        cluster.adopt_rules(fixture.NEWEST_RULES)
        for command in (deny, case):
            cluster.muniment(*command)
        # The release counted 8 of this grant's 10 rows.
        self.assertEqual(self.rows_used("hefei")[quota], 8)
        assert_quota_carries_over(self, cluster, "hefei", answers["judged"][0]["body"])
        self.assertEqual(self.rows_used("hefei")[quota], 8 + 11)

    def report(self, kind, body):
        return self.cluster.submit("hefei", event(kind, self.PARTIES | body))

    def rows_used(self, context):
        """The provider's counter of each grant."""
        return {
            it["leaf"]: it["provider"]["rows"] for it in self.cluster.json(context, "authorisation", "review")["grants"]
        }

    def access(self, exchange, rows):
        """Reports an access under a new grant of 100 rows."""
        terms = {"grantor": "bureau:hefei", "grantee": "bureau:bozhou", "data_sets": [self.PARTIES["data_set"]]}
        terms |= {"valid": {"from_ms": 1}, "quota_rows": 100}
        grant = self.cluster.submit("hefei", event("authorisation_granted", terms))["leaf"]
        body = {"exchange": exchange, "authorisation": {"index": grant}, "rows": rows}
        submitted = self.report("access_executed", self.SERVED | body)
        self.assertEqual(submitted["flags"], ["A09"] if rows > 100 else [])
        return {"leaf": submitted["leaf"], "grant": grant, "body": body}

    def begin_exchanges(self, name):
        return self.access(f"{name}-miscounted", 400), self.access(f"{name}-delivered", 60)

    def finish_exchanges(self, miscounted, delivered):
        correction = {"target": {"index": miscounted["leaf"]}, "field": "rows", "value": "4", "reason": "miscounted"}
        self.cluster.submit("hefei", event("corrected", correction))
        self.assertEqual(self.report("data_delivered", delivered["body"])["flags"], [])
        used = self.rows_used("bozhou")
        self.assertEqual((used[miscounted["grant"]], used[delivered["grant"]]), (4, 60))


for tests in (Unchanged, Continued, Apart):
    globals().update(fixture.for_each(fixture.RELEASES, tests))
globals().update(fixture.for_each(fixture.SINCE_0_3, Since03))
globals().update(fixture.for_each(fixture.SINCE_0_4, Since04))
globals().update(fixture.for_each([fixture.PREVIOUS], Interface))
