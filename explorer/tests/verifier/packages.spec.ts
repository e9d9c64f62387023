import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";

import { create } from "@bufbuild/protobuf";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { expect, test } from "@playwright/test";

import { RecordSchema, VocabularyAdoptedSchema } from "../../src/gen/muniment/v1/record_pb";
import { Fault, Package, readLedgerId } from "../../src/package";
import type { Trusted } from "../../src/package";
import { Catalogue } from "../../src/package/catalogue";
import { entryAt } from "../../src/package/entry";
import { Manifest } from "../../src/package/manifest";
import { OfficialNames } from "../../src/package/official-names";
import { thirdParty } from "../../src/package/third-party";
import { EXIT_CODES, parseTrust, toHex } from "../../src/verifier";
import type { Leaf, Trust } from "../../src/verifier";
import { withLineFeeds } from "../../src/verifier/mailed";
import { filesIn, relisted, storedDir, TESTS, without, zipped } from "../support/packages";
import type { Files } from "../support/packages";
import { bytes, mutations, seeded, SUITE_NAMES, valueOf } from "./support";

const storedTrust = (suite: string): Trust =>
  valueOf(parseTrust(readFileSync(join(storedDir(suite), "trust.json"))));
const [trust, files] = [storedTrust("sha256"), filesIn(join(storedDir("sha256"), "package"))];
const [RECEIPT, NOTE, TOKEN] = ["receipts/2.txt", "stamps/7.note", "stamps/7.tst"];

/** Any other exception than a fault fails the test. */
async function verify(zip: Uint8Array, trusted: Trusted = trust.ledgerId): Promise<Package | Fault> {
  try {
    return await Package.verify(new Uint8Array(zip), trusted, async () => {});
  } catch (error) {
    if (error instanceof Fault) return error;
    throw error;
  }
}

const exitCode = (result: Package | Fault): number =>
  result instanceof Fault ? EXIT_CODES[result.outcome] : 0;

/** The exit code, the problem or the failed step, and the file. */
function ending(result: Package | Fault): string {
  if (!(result instanceof Fault)) return "0";
  const { problem, file = "" } = result;
  return `${exitCode(result)} ${typeof problem === "string" ? problem : problem.step} ${file}`.trim();
}

/** Why some cases of transfers.py fail. */
const PROBLEMS: Record<string, string> = {
  bomb: "bomb",
  bzip2: "compression",
  "cut-off": "damagedZip",
  drive: "outside C:x",
  "duplicate-case": "duplicate roster",
  encrypted: "encrypted roster",
  link: "link cover",
  "local-name": "twoNames",
  "token-as-text": `tokenAsText ${TOKEN}`,
  "too-large": "tooLarge README.txt",
  "unicode-drive": "outside",
  "unicode-into-root": "twoNames",
  "unicode-root": "twoNames",
  "unicode-path": "twoNames",
  "wrong-crc": "damagedFile roster",
  "wrong-size": "damagedFile roster",
  added: "unlisted receipts/987654321.txt",
  "added-and-listed": "otherLeaf receipts/987654321.txt",
  changed: `changed ${RECEIPT}`,
  removed: `missing ${RECEIPT}`,
  "removed-and-listed": `missingMatch ${RECEIPT}`,
};

for (const suite of SUITE_NAMES) {
  test(`${suite}: copied, hostile and forged packages end as their names say`, async () => {
    const [dir, out] = [join(storedDir(suite), "package"), test.info().outputPath()];
    execFileSync("python3", ["-B", join(TESTS, "support/evidence/transfers.py"), dir, out]);
    const [cases, { ledgerId }] = [Object.entries(filesIn(out)), storedTrust(suite)];
    expect(cases.length).toBeGreaterThanOrEqual(42);
    const digests = new Set<string>();
    for (const [name, zip] of cases) {
      const [code, what] = [name[0], name.slice(2, -".zip".length)];
      const result = await verify(zip, ledgerId);
      expect
        .soft(ending(result), name)
        .toMatch(new RegExp(`^${code}${what in PROBLEMS ? ` ${PROBLEMS[what]}` : ""}`));
      if (result instanceof Fault) continue;
      digests.add(result.contents.manifest.digest);
      expect([...result.records.keys()], name).toEqual([2n]);
      expect(result.contents.restored.size > 0, name).toBe(["crlf", "cr", "notepad"].includes(what));
      const { others, signatures } = result.contents.listing;
      expect([others.length, signatures], name).toEqual(
        what === "cover-sheet" ? [2, ["MANIFEST.p7s"]] : [0, []],
      );
    }
    expect([...digests]).toEqual([expect.stringMatching(suite === "sm3" ? /^SM3 / : /^SHA256 /)]);
  });
}

test("another ledger is undecidable, and its ID is not revealed", async () => {
  const [zip, other] = [await zipped(files), storedTrust("sm3")];
  expect(ending(await verify(zip, trust))).toBe("0");
  for (const trusted of [other, other.ledgerId]) {
    const fault = await verify(zip, trusted);
    expect(ending(fault)).toBe("5 otherLedger roster");
    expect(JSON.stringify(fault)).not.toContain(toHex(trust.ledgerId).slice(0, 8));
  }
  expect(ending(await verify(zip, { ...other, ledgerId: trust.ledgerId }))).toBe("3 otherMembers roster");
});

test("a new manifest hides no change", async () => {
  const stored = (name: string): Uint8Array => readFileSync(join(storedDir("sha256"), name));
  const cases: [Files, string][] = [
    [without(files, "answer", "README.txt"), "0"],
    [without(files, NOTE, TOKEN), "0"],
    [{ ...files, roster: stored("founding") }, "0"],
    [without(files, "roster"), "3 missing roster"],
    [without(files, TOKEN), `3 tokenCount ${NOTE}`],
    [{ ...files, "stamps/7.opaque": files[TOKEN] }, `3 tokenCount ${NOTE}`],
    [without(files, NOTE), `3 strayToken ${TOKEN}`],
    [{ ...files, [NOTE]: files[NOTE].subarray(1) }, `3 strayNote ${NOTE}`],
    [{ ...files, [RECEIPT]: Buffer.concat([files[RECEIPT], bytes("\n")]) }, `2 format ${RECEIPT}`],
    [
      { ...files, answer: files.answer.subarray(0, Buffer.from(files.answer).indexOf("\npage ")) },
      "3 range answer",
    ],
    [without(files, "answer", RECEIPT, NOTE, TOKEN), "2 empty"],
  ];
  for (const [changed, expected] of cases)
    expect(ending(await verify(await zipped(relisted(changed))))).toBe(expected);
});

test("an entry that inflates beyond its stated size is refused", async () => {
  const zip = await zipped({ ...files, roster: new Uint8Array(4 * 2 ** 20) }, 9);
  zip.writeUInt32LE(1000, zip.lastIndexOf("PK\x01\x02", zip.lastIndexOf("roster")) + 24);
  expect(ending(await verify(zip))).toBe("2 damagedFile roster");
});

test("an entry beyond the directory's count is refused", async () => {
  const zip = await zipped({ ...files, "receipts/3.txt": files[RECEIPT] });
  for (const countAt of [zip.length - 14, zip.length - 12]) zip[countAt]--;
  expect(ending(await verify(zip))).toBe("2 damagedZip");
});

test("no changed byte of a zip file's headers throws, or proves anything else", async () => {
  const [zip, below] = [await zipped(files, 9), seeded()];
  const { digest } = new Manifest(files.MANIFEST);
  const directory = zip.indexOf("PK\x01\x02");
  const codes = new Set<number>();
  for (let run = 0; run < 100; run++) {
    const copy = Buffer.from(zip);
    copy[run % 4 ? directory + below(zip.length - directory) : below(64)] = below(2) ? below(256) : 255;
    const result = await verify(copy);
    codes.add(exitCode(result));
    if (result instanceof Package)
      expect([result.contents.manifest.digest, result.records.size]).toEqual([digest, 1]);
  }
  expect([...codes]).toEqual(expect.arrayContaining([0, 2]));
});

test("a mutated manifest is refused, or lists only a package's names", () => {
  for (const text of mutations(files.MANIFEST, 200)) {
    try {
      const paths = new Manifest(text).entries("receipt").map(({ path }) => path);
      expect(paths.join()).toMatch(/^(receipts\/(0|[1-9]\d*)\.txt)?$/);
    } catch (error) {
      expect(error).toMatchObject({ problem: "badManifest" });
    }
  }
  const others = [
    "receipts/02.txt",
    "receipts/18446744073709551616.txt",
    "stamps/2.txt",
    "x/roster",
    "receipts/#.txt",
  ];
  expect(others.filter(entryAt)).toEqual([]);
});

test("line ends are undone as the format says", () => {
  const below = seeded();
  for (let run = 0; run < 200; run++) {
    const text = Array.from({ length: below(8) }, () => "\r\na\ufeff"[below(4)]).join("");
    expect(withLineFeeds(bytes(text))).toEqual(bytes(text.replace(/^\ufeff/, "").replace(/\r\n?/g, "\n")));
  }
});

test("a ledger ID may be typed in groups, in upper case and in full width", () => {
  const [id, below] = [toHex(trust.ledgerId), seeded()];
  const wide = (digit: string): string => String.fromCharCode(digit.charCodeAt(0) + 0xfee0);
  const gaps = ["", "", " ", "\r\n", "\u3000", "\u200b"];
  for (let run = 0; run < 50; run++) {
    const cased = Array.from(id, (digit) => (below(2) ? digit.toUpperCase() : digit));
    const typed = cased.map((digit) => (below(2) ? wide(digit) : digit) + gaps[below(gaps.length)]).join("");
    expect(readLedgerId(typed)).toEqual({ case: "complete", id: trust.ledgerId });
  }
  expect(readLedgerId(`${id}0`)).toEqual({ case: "wrongLength", digits: 65 });
  expect(readLedgerId(`O${id.slice(1)}`)).toEqual({ case: "notDigit", character: "O" });
});

test("a founder's official code stands for its bureau", async () => {
  const { roster, official } = (await verify(await zipped(files))) as Package;
  expect(official.bureauOf(roster.founders[0].officialCode ?? "")).toBe(1);
});

test("a name needs a majority of the members within 30 days", () => {
  const nameAfter = (...proposals: [submitter: number, day: number, name: string][]): string | undefined => {
    const official = new OfficialNames(trust.epochs);
    for (const [at, [submitter, day, name]] of proposals.entries()) {
      const value = {
        $typeName: "muniment.v1.BureauUpdated",
        number: 1,
        name,
        region: "",
        level: 0,
        roles: [],
      };
      const stub = { submitter, acceptedAtMs: BigInt(day * 86_400_000) };
      official.add({ index: BigInt(at), stub, record: { body: { case: "bureauUpdated", value } } } as Leaf);
    }
    return official.names.get(1)?.text;
  };
  expect(nameAfter([1, 0, "A"], [2, 29, "A"])).toBe("A");
  expect(nameAfter([1, 0, "A"], [2, 30, "A"])).toBeUndefined();
  expect(nameAfter([1, 0, "A"], [1, 0, "A"], [2, 0, "B"], [100, 0, "A"])).toBeUndefined();
  expect(nameAfter([1, 0, "A"], [2, 0, "A"], [1, 1, "B"], [2, 1, "B"], [3, 2, "A"])).toBe("B");
});

test("a submitter is a third party only if the package shows that others own all the names", () => {
  const official = new OfficialNames(trust.epochs);
  const founder = `bureau:${trust.epochs[0].members[0].code}`;
  const value = create(VocabularyAdoptedSchema, { name: "parties/2", words: [{ code: "org:b-*" }] });
  const approve = (submitter: number): void => {
    const stub = { submitter, acceptedAtMs: 0n };
    official.add({ index: 0n, stub, record: { body: { case: "vocabularyAdopted", value } } } as Leaf);
  };

  expect(thirdParty(3, [founder], official)).toEqual({ owners: [1], restsOnLists: false });
  expect(thirdParty(1, [founder], official)).toBeUndefined();
  expect(thirdParty(3, [], official)).toBeUndefined();

  const names = [founder, "org:b-clinic"];
  approve(1);
  expect(thirdParty(3, names, official)).toBeUndefined();

  approve(2);
  expect(thirdParty(3, names, official)).toEqual({ owners: [1, 2], restsOnLists: true });
  expect(thirdParty(2, names, official)).toBeUndefined();
});

test("a data set has a title only from the bureau that owns all its providers", () => {
  type Body = MessageInitShape<typeof RecordSchema>["body"];
  const [first, second] = trust.epochs[0].members.map(({ code }) => `bureau:${code}`);
  const entry = (provider: string, title = "Births") => ({ dataSet: "dataset:a", provider, title });
  const published = (provider: string): Body => ({ case: "cataloguePublished", value: entry(provider) });
  const accessed = (provider: string): Body => ({
    case: "accessExecuted",
    value: { dataSet: "dataset:a", provider },
  });

  const titleAfter = (...records: [submitter: number, body: Body][]): string | undefined => {
    const official = new OfficialNames(trust.epochs);
    const catalogue = new Catalogue();
    for (const [at, [submitter, body]] of records.entries()) {
      const record = create(RecordSchema, { body });
      const leaf = { index: BigInt(at), stub: { submitter, acceptedAtMs: 0n }, record } as Leaf;
      official.add(leaf);
      catalogue.add(leaf);
    }
    return catalogue.titles(official).get("dataset:a")?.text;
  };

  const renamed: Body = { case: "catalogueUpdated", value: { entry: entry(first, "Renamed") } };
  expect(titleAfter([1, published(first)], [2, accessed(first)])).toBe("Births");
  expect(titleAfter([1, published(first)], [1, renamed])).toBe("Renamed");
  expect(titleAfter([1, accessed(first)], [2, published(second)])).toBeUndefined();

  const words = [{ code: "org:clinic", label: "Clinic" }];
  const list: Body = { case: "vocabularyAdopted", value: { name: "parties/1", words } };
  expect(titleAfter([1, published("org:clinic")], [1, list])).toBeUndefined();
  expect(titleAfter([1, published("org:clinic")], [1, list], [2, list])).toBe("Births");
  expect(titleAfter([2, published("org:clinic")], [1, list], [2, list])).toBeUndefined();
});
