#!/usr/bin/env python3
"""Checks the verifier against the published vectors, then against files of cases.

A file of cases has one JSON object a line: {"trust"}, the text of a trust file for the lines that follow, or {"name",
"file", "exit_code", "step"}, a file in base64 and what must come out.
"""

import argparse
import base64
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import verify as v

unhex = bytes.fromhex
Checks = Iterator[tuple[str, Any, Any]]  # What was checked, what came out, what is expected.


def find_middle(start: int, end: int) -> int:
    """Where a tree splits: its left part has as many leaves as the largest power of two below its size."""
    return start + (1 << (end - start - 1).bit_length() - 1)


def root(suite: str, start: int, end: int) -> str:
    """The hash over leaves of the vectors' tree, whose inputs are their indices."""
    if end - start < 2:
        domain, data = (v.LEAF, start.to_bytes(8, "big")) if end > start else ((b"", v.NODE[1]), b"")
        return v.tree_hash(suite, domain, data).hex()
    middle = find_middle(start, end)
    return v.tree_hash(suite, v.NODE, unhex(root(suite, start, middle) + root(suite, middle, end))).hex()


def consistency(suite: str, old_size: int, start: int, end: int) -> list[str]:
    if old_size in (0, end):
        return [] if start == 0 else [root(suite, start, end)]
    middle = find_middle(start, end)
    inner, sibling = ((start, middle), (middle, end)) if old_size <= middle else ((middle, end), (start, middle))
    return consistency(suite, old_size, *inner) + [root(suite, *sibling)]


def multiproof(suite: str, wanted: list[int], start: int, end: int) -> list[str]:
    is_wanted = any(start <= leaf < end for leaf in wanted)
    if end - start == 1 or not is_wanted:
        return [] if is_wanted else [root(suite, start, end)]
    middle = find_middle(start, end)
    return multiproof(suite, wanted, start, middle) + multiproof(suite, wanted, middle, end)


def check_trees(suite: str, files: dict[str, Any], _: v.Trust) -> Checks:
    roots = files["tree"]["counted"]["roots_by_size"]
    yield "roots", [root(suite, 0, size) for size in range(len(roots))], roots
    for kind in ("valid", "refused"):
        for case in files["inclusion"][kind]:
            index, size, path = case["index"], case["size"], [unhex(node) for node in case["path"]]
            leaf = unhex(case.get("leaf") or root(suite, index, index + 1))
            found = v.root_from_path(suite, v.NODE, leaf, index, size, path).hex()
            yield f"inclusion {case}", found == (case.get("root") or root(suite, 0, size)), kind == "valid"
        for case in files["consistency"][kind]:
            is_path = case["from"] <= case["to"] and case["path"] == consistency(suite, case["from"], 0, case["to"])
            yield f"consistency {case}", is_path, kind == "valid"
        for case in files["multiproof"][kind]:
            is_path = case["proof"] == multiproof(suite, case["leaves"], 0, case["size"])
            yield f"multiproof {case}", is_path and case["leaves"] == sorted(set(case["leaves"])), kind == "valid"


def check_signatures(suite: str, files: dict[str, Any], trust: v.Trust) -> Checks:
    case = files["ed25519"]
    key, message = unhex(case["public_key"]), unhex(case["message"])
    for each in [case, *case["refused_signatures"]]:
        yield f"signature {each}", v.is_signed(key, message, unhex(each["signature"])), each is case
    for key in case["refused_keys_small_order"] + case["refused_keys_not_canonical"]:
        yield f"key {key}", v.is_acceptable_key(unhex(key)), False
    case, key = files["cosignature"], v.read_verifier_key(files["cosignature"]["vkey"])
    for each in [case, *case["refused"]]:
        checkpoint = v.read_checkpoint(f"{case['body']}\n{each['line']}\n".encode())
        yield f"line {each}", v.read_signing_time(key, checkpoint), each.get("time_s")
    case = files["admission"]
    proof = {"statement": unhex(case["statement"]), "position": case["position"], "path": [*map(unhex, case["path"])]}
    stub, digest = v.Stub(1, 0, 1, 0, 1, case["signed_at_ms"], 0, 0, b""), case["record_digests"][case["position"]]
    yield "admission", v.find_signer(proof, stub, unhex(digest), 0, trust)[0], proof["statement"][77:109]
    entries = b"".join(unhex(each["request_id"]) + each["count"].to_bytes(4, "big") for each in case["submissions"])
    yield "submissions", v.plain_hash(suite, b"muniment/v1/submissions\0" + entries), proof["statement"][13:45]
    case, handover = files["checkpoint"], files["handover"]
    yield "ledger id", v.plain_hash("blake3", case["founding"].encode()).hex(), case["ledger_id"]
    times = v.check_holds(v.read_checkpoint(case["note"].encode()), v.read_member_list(case["members"].encode(), suite))
    yield "checkpoint", times, [time for _, time in case["cosigned_s"]]
    new, checkpoint, old = (handover[name].encode() for name in ("new_members", "checkpoint", "old_members"))
    members = v.read_handover(new, v.read_checkpoint(checkpoint), v.read_member_list(old, suite))
    yield "handover", members.digest.hex(), handover["new_members_digest"]


def check_records(suite: str, files: dict[str, Any], trust: v.Trust) -> Checks:
    for case in files["leaf"]:
        opened, stub = {"blind": unhex(case["blind"]), "record": unhex(case["record"])}, unhex(case["stub"])
        record = v.check_record(v.read_stub(stub), opened, trust)
        digest = v.check_content(v.read_stub(stub), {"open": opened}, record, trust).hex()
        yield f"{case}", [digest, v.tree_hash(suite, v.LEAF, stub).hex()], [case["record_digest"], case["leaf_hash"]]
    for case in files["term"]["fields"]:
        key = v.plain_hash(suite, b"muniment/v1/term\0" + bytes([case["field"]]) + unhex(case["value"]))
        yield f"term {case}", key.hex(), case["key"]
    for case in files["record"]["records"]:
        opened, digests = {"blind": unhex(case["blind"]), "record": unhex(case["record"])}, case["suites"][suite]
        record, verdict = trust.schema.decode("Record", opened["record"], v.TAMPERED), int(case["verdict"], 16)
        bits = v.CONFIDENTIAL * ("visibility" in record) + v.HISTORIC * ("historic" in record)
        stub = v.Stub(1, record["oneof"], 1, bits, 0, 0, verdict, 0, unhex(digests["content"]))
        for codes, judged in case["judged"].items():
            raised = sum(1 << bit for bit, code in v.FLAG_CODES.items() if code in codes.split())
            found = " ".join(v.find_judged(stub._replace(verdict=raised), record, trust.schema))
            yield f"judged with flags {codes or 'none'} {case}", found, judged
        yield f"record {case}", v.check_content(stub, {"open": opened}, record, trust).hex(), digests["record_digest"]


def check_judged(_: str, files: dict[str, Any], trust: v.Trust) -> Checks:
    for case in files["judged"]["cases"]:
        record = trust.schema.decode("Record", unhex(case["record"]), v.TAMPERED) if case["record"] else {}
        bits = v.CONFIDENTIAL * case["confidential"] + v.HISTORIC * case["historic"]
        raised = sum(1 << bit for bit, code in v.FLAG_CODES.items() if code in case["raised"].split())
        found = v.describe_judged(v.Stub(1, case["kind"], case["rules"], bits, 0, 0, raised, 0, b""), record, trust.schema)
        if case["judged"] is None:
            yield f"judged {case}", found.startswith("not known"), True
        else:
            yield f"judged {case}", set(found.split()), set(f"{case['judged']} {case['if_stated']}".split() or ["nothing"])


def changed(text: bytes, case: dict[str, Any]) -> bytes:
    return text[: case["at"]] + case["inserted"].encode() + text[case["at"] + case["removed"] :]


def check_trust_files(_: str, files: dict[str, Any], trust: v.Trust) -> Checks:
    for case in files["trust"]["changed"]:
        result = v.verify(changed(files["trust"]["text"].encode(), case), b"", trust.schema)
        # One that is read finds a receipt of no bytes malformed.
        yield f"trust file: {case['name']}", result[:2], (case["exit_code"] or v.MALFORMED, "trust" if case["exit_code"] else "format")


def check_files(_: str, files: dict[str, Any], trust: v.Trust) -> Checks:
    trust_file, receipts = json.dumps(files["receipt"]["trust"]).encode(), files["receipt"]
    for case in receipts["verified"]:
        times = v.verify(trust_file, case["text"].encode(), trust.schema)[3:]
        yield case["name"], times, (case["accepted_at_ms"], case["existed_no_later_than_s"])
    cases = [(case, case["text"].encode()) for case in files["conflict"]["conflicts"]]
    text = next(case["text"].encode() for case in receipts["verified"] if case["name"] == receipts["tampered_of"])
    for case in receipts["tampered"]:
        cases.append((case, changed(text, case)))
    proof, body, signatures = text.decode().split("\n\n")
    other_members = f"{body.rpartition(' ')[0]} {'A' * 43}="
    for exit_code, lines in [(3, signatures), (5, signatures.replace("\u2014 ", "\u2014 other."))]:
        cases.append(({"exit_code": exit_code, "step": "members"}, f"{proof}\n\n{other_members}\n\n{lines}".encode()))
    for case in files["checkpoint"]["refused_bodies"]:
        cases.append((case | {"step": "format"}, f"{proof}\n\n{case['body']}\n{signatures}".encode()))
    for case, file in cases:
        result = v.verify(trust_file, file, trust.schema)
        yield f"{case}", result[:2], (case.get("exit_code", result.exit_code), case["step"])


def run(paths: list[Path], schema: v.Schema) -> Checks:
    files = {file.stem: json.loads(file.read_text("utf-8")) for file in paths[0].glob("*.json")}
    for suite in v.COSIGNING_KEY:
        own = {name: file.get(suite, file) for name, file in files.items()}
        trust = v.read_trust(json.dumps(own["receipt"]["trust"]).encode(), schema)
        for check in (check_trees, check_signatures, check_records, check_judged, check_trust_files, check_files):
            try:
                yield from check(suite, own, trust)
            except v.Failure as failure:
                yield f"{check.__name__}, {suite}", failure.args, None
    for case in (json.loads(line) for file in paths[1:] for line in file.open(encoding="utf-8")):
        if "trust" in case:
            trust_file = case["trust"].encode("utf-8", "surrogatepass")
        else:
            result = v.verify(trust_file, base64.b64decode(case["file"]), schema)
            yield f"{case['name']}: {result.message}", result[:2], (case["exit_code"], case["step"])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--proto", type=Path, default=Path(__file__).resolve().parents[2] / "proto", metavar="DIR")
    parser.add_argument("files", type=Path, nargs="+", metavar="VECTORS_DIR [CASES.jsonl ...]")
    arguments = parser.parse_args()
    counts = {True: 0, False: 0}
    for name, found, expected in run(arguments.files, v.Schema(arguments.proto)):
        counts[found == expected] += 1
        if found != expected and counts[False] <= 30:
            print(f"{name}\n    came out: {found}\n    expected: {expected}")
    print(f"verifier: {counts[True]} passed, {counts[False]} failed")
    return 1 if counts[False] else 0


if __name__ == "__main__":
    raise SystemExit(main())
