// Evidence and packages of a ledger that has had over 16 members.

import { expect, test } from "@playwright/test";

import { Fault, Package } from "../../src/package";
import type { Trusted } from "../../src/package";
import { EXIT_CODES, parseTrust, verifyAnswerFile, verifyReceipt } from "../../src/verifier";
import type { Trust } from "../../src/verifier";
import { readRoster, ROSTER_BYTES_MAX } from "../../src/verifier/roster";
import { GrownLedger } from "../support/grown-ledger";
import { relisted, without, zipped } from "../support/packages";
import type { Files } from "../support/packages";
import { bytes, ending, valueOf } from "./support";

/** The epochs, by their members. */
const [OF_3, OF_16, OF_17, OF_32, SHRUNK, OF_33] = [0, 1, 2, 3, 4, 5];
const ledger = new GrownLedger([3, 16, 17, 32, 16, 33]);

const RECEIPT = "receipts/0.txt";

const trustTo = (epoch: number): Trust => valueOf(parseTrust(ledger.trustFile(epoch)));
const shortReceipt = (epoch: number): Uint8Array => ledger.receipt(epoch, { hasHandovers: false });
const longReceipt = (epoch: number): Uint8Array => ledger.receipt(epoch, { hasHandovers: true });
const textOf = (file: Uint8Array): string => Buffer.from(file).toString();

/** A package whose `roster` ends at 16 members. It has no `roster-all`. */
function cut(files: Files): Files {
  return relisted({ MANIFEST: bytes("SHA256"), roster: ledger.roster(OF_16), ...files });
}

function exported(epoch: number): Files {
  const files = cut({ answer: ledger.answer(epoch), [RECEIPT]: shortReceipt(epoch) });
  return { ...files, "roster-all": ledger.roster(epoch) };
}

async function verify(files: Files, trusted: Trusted = ledger.ledgerId): Promise<Package> {
  return Package.verify(new Uint8Array(await zipped(files)), trusted, async () => {});
}

/** The exit code, the problem or the failed step, and the file. */
async function endingOf(files: Files, trusted?: Trusted): Promise<string> {
  try {
    await verify(files, trusted);
    return "0";
  } catch (error) {
    if (!(error instanceof Fault)) throw error;
    const { outcome, problem, file } = error;
    return `${EXIT_CODES[outcome]} ${typeof problem === "string" ? problem : problem.step} ${file}`;
  }
}

/** A roster with a change inside one value of its last handover. */
function withLastHandover(roster: Uint8Array, value: "list" | "note", old: string, text: string): Uint8Array {
  const lines = textOf(roster).split("\n");
  const at = lines.findLastIndex((line) => line.startsWith("handover "));

  const words = lines[at].split(" ");
  const position = value === "list" ? 1 : 2;
  const changed = Buffer.from(words[position], "base64").toString().replace(old, text);
  words[position] = Buffer.from(changed).toString("base64");

  return bytes(lines.with(at, words.join(" ")).join("\n"));
}

test("32 members verify, and 33 are undecidable", () => {
  expect(ledger.note(OF_32).match(/^\u2014 /gm)).toHaveLength(64);
  for (const trust of [trustTo(OF_3), trustTo(OF_32)]) {
    expect(valueOf(verifyReceipt(longReceipt(OF_32), trust)).checkpoint.cosigners).toHaveLength(32);
    expect(valueOf(verifyAnswerFile(ledger.answer(OF_32), trust)).answer.signers).toHaveLength(32);

    expect(ending(verifyReceipt(longReceipt(OF_33), trust))).toEqual([5, "handover"]);
    expect(ending(verifyAnswerFile(ledger.answer(OF_33), trust))).toEqual([5, "handover"]);
  }
  expect(ending(parseTrust(ledger.trustFile(OF_33)))).toEqual([5, "trust"]);
});

test("a ledger has at most 16 founders", () => {
  expect(ending(readRoster(new GrownLedger([16]).roster(0)))[0]).toBe(0);
  expect(ending(readRoster(new GrownLedger([17]).roster(0)))[0]).toBe(2);
});

test("`roster-all` is the package's roster, and proves receipts that have no handovers", async () => {
  for (const epoch of [OF_17, OF_32, SHRUNK]) {
    for (const trusted of [ledger.ledgerId, trustTo(OF_3), trustTo(epoch)]) {
      const { roster, contents } = await verify(exported(epoch), trusted);
      expect(roster.trust.newest.epoch).toBe(BigInt(epoch));
      expect(contents.listing.others).toEqual([]);
    }
    expect(
      await endingOf({ ...cut({ [RECEIPT]: shortReceipt(epoch) }), "roster-all": ledger.roster(epoch) }),
    ).toBe("0");
  }
  expect(await endingOf(cut({ [RECEIPT]: shortReceipt(OF_16) }))).toBe("0");
});

test("the time stamp of a note with 64 signatures fits", async () => {
  const stamp = { "stamps/8.note": bytes(ledger.note(OF_32)), "stamps/8.opaque": bytes("token") };
  const files = { ...cut({ [RECEIPT]: shortReceipt(OF_32), ...stamp }), "roster-all": ledger.roster(OF_32) };
  expect([...(await verify(files)).tokens]).toEqual([8n]);
});

test("`roster-all` has no digest, and a name in any case", async () => {
  const files = exported(OF_17);
  const whole = files["roster-all"];
  const mailed = bytes(`\ufeff${textOf(whole).replaceAll("\n", "\r\n")}`);

  expect(await endingOf({ ...without(files, "roster-all"), "Roster-ALL": mailed })).toBe("0");
  expect(await endingOf({ ...files, "ROSTER-ALL": whole })).toBe("2 duplicate roster-all");
  expect(await endingOf(relisted(files))).toBe("2 badManifest MANIFEST");
});

test("`roster-all` must be valid, and must extend `roster`", async () => {
  const files = exported(OF_17);
  const whole = textOf(files["roster-all"]);
  const cases: [Uint8Array, string][] = [
    [new Uint8Array(), "2 format"],
    [new Uint8Array(ROSTER_BYTES_MAX + 1), "2 tooLarge"],
    [bytes(whole.replace(/^invitation .*\n/m, "")), "3 format"],
    [bytes(whole.replace(/^handover .*\n/m, "")), "3 format"],
    [withLastHandover(bytes(whole), "list", " q 12 ", " q 13 "), "3 format"],
    [new GrownLedger([3, 16, 17], "other keys").roster(OF_17), "3 otherRoster"],
    [new GrownLedger([3, 15, 17]).roster(OF_17), "3 otherRoster"],
    [ledger.roster(OF_3), "3 otherRoster"],
  ];
  for (const [roster, expected] of cases)
    expect(await endingOf({ ...files, "roster-all": roster })).toBe(`${expected} roster-all`);

  const bothInvalid = { ...cut({ roster: bytes("none") }), "roster-all": bytes("none") };
  expect(await endingOf(bothInvalid)).toBe("2 format roster");
});

test("a trust file is compared with `roster-all`", async () => {
  const fork = valueOf(parseTrust(new GrownLedger([3, 16, 18]).trustFile(OF_17)));
  expect(await endingOf(exported(OF_17), fork)).toBe("3 otherMembers roster-all");
});

test("only a later list makes a roster undecidable", async () => {
  const whole = ledger.roster(OF_17);
  const cases: [Uint8Array, number][] = [
    [ledger.roster(OF_33), 5],
    [withLastHandover(whole, "list", "muniment/v1/", "muniment/v2/"), 5],
    [withLastHandover(whole, "list", "/members", "/others"), 3],
    [withLastHandover(whole, "note", "ledger.example/", "other.example/"), 3],
    [withLastHandover(whole, "note", "\nmembers ", "\nlater "), 3],
  ];
  for (const [roster, code] of cases) {
    expect(await endingOf(cut({ roster }))).toBe(`${code} format roster`);
    expect(await endingOf({ ...cut({}), "roster-all": roster })).toBe(`${code} format roster-all`);
  }
});

test("a package that lost `roster-all` is undecidable", async () => {
  for (const epoch of [OF_17, SHRUNK]) {
    const short = cut({ [RECEIPT]: shortReceipt(epoch) });
    expect(await endingOf(without(exported(epoch), "roster-all"))).toBe("5 noRosterAll answer");
    expect(await endingOf(cut({ [RECEIPT]: longReceipt(epoch) }))).toBe(`5 noRosterAll ${RECEIPT}`);
    expect(await endingOf(short, trustTo(epoch))).toBe(`5 noRosterAll ${RECEIPT}`);
    expect(await endingOf(short)).toBe(`5 members ${RECEIPT}`);
  }
});

test("a roster that ends anywhere else before the signers is tampered", async () => {
  const answer = ledger.answer(SHRUNK);
  const cases = [
    cut({ answer, roster: ledger.roster(OF_3) }),
    cut({ answer, roster: ledger.roster(OF_32) }),
    { ...cut({ answer }), "roster-all": ledger.roster(OF_17) },
  ];
  for (const files of cases) expect(await endingOf(files)).toBe("3 unknownSigners answer");
});
