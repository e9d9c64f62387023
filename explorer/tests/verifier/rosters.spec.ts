// The roster of a stored ledger whose members changed.

import { execFileSync } from "node:child_process";
import { join } from "node:path";

import { expect, test } from "@playwright/test";

import { Package } from "../../src/package";
import { parseTrust, toHex } from "../../src/verifier";
import type { Trust } from "../../src/verifier";
import { readRoster } from "../../src/verifier/roster";
import { relisted, TESTS, zipped } from "../support/packages";
import { bytes, ending, mutations, seeded, valueOf } from "./support";

const stored = (path: string): Buffer =>
  execFileSync("tar", ["-xJOf", join(TESTS, "compat/releases/023e893e/ledger.tar.xz"), `./${path}`]);
const roster = stored("roster").toString();
const lines = roster.trimEnd().split("\n");
const trust = valueOf(parseTrust(stored("ledger/trust.json")));

const keysOf = ({ ledgerId, epochs }: Trust): string[] =>
  [ledgerId, ...epochs.map(({ digest }) => digest)].map(toHex);
const codeOf = (changed: string[]): number => ending(readRoster(bytes(changed.join("\n"))))[0];
const lineOf = (keyword: string): number => lines.findIndex((line) => line.startsWith(`${keyword} `));

/** The lines, with one value in base64 changed inside. */
function edited(at: number, position: number, edit: (value: Buffer) => Uint8Array): string[] {
  const words = lines[at].split(" ");
  words[position] = Buffer.from(edit(Buffer.from(words[position], "base64"))).toString("base64");
  return lines.with(at, words.join(" "));
}

const proven = valueOf(readRoster(bytes(roster))).trust;

test("a roster proves every epoch from the ledger ID, whatever its line ends", () => {
  expect(proven.epochs.length).toBeGreaterThan(2);
  expect(keysOf(proven).slice(0, trust.epochs.length + 1)).toEqual(keysOf(trust));
  for (const end of ["\r", " \r\n\r\n\t"]) {
    const mailed = bytes(`\ufeff${roster.replaceAll("\n", end)}`);
    expect(keysOf(valueOf(readRoster(mailed)).trust)).toEqual(keysOf(proven));
  }
});

test("a roster without its proofs is refused", () => {
  const [invitation, handover] = [lineOf("invitation"), lineOf("handover")];
  const replacing = (old: string, text: string) => (value: Buffer) =>
    bytes(value.toString().replace(old, text));
  expect(codeOf(lines.filter((line) => !line.startsWith("invitation ")))).toBe(3);
  expect(codeOf(edited(invitation, 1, replacing("\nbureau ", "\nbureau 1")))).toBe(3);
  expect(codeOf(edited(invitation, 1, replacing("\ncontact ", "\ncontact x")))).toBe(2);
  expect(codeOf(lines.toSpliced(handover, 1))).toBe(3);
  expect(codeOf(lines.toSpliced(handover, 0, lines[handover]))).toBe(3);
  expect(
    codeOf(edited(handover, 2, (note) => note.subarray(0, note.indexOf("\n", note.indexOf("\n\n") + 2) + 1))),
  ).toBe(3);
  expect(codeOf(lines.with(-1, "completed 0"))).toBe(2);
  expect(codeOf(lines.slice(0, -1))).toBe(2);
});

test("no mutated roster proves other keys under the same ledger ID", () => {
  const below = seeded();
  for (let run = 1; run <= 60; run++) {
    const at = 1 + below(lines.length - 2);
    const position = 1 + below(lines[at].split(" ").length - 1);
    const changed = edited(at, position, (value) => [...mutations(value, run)][run - 1]);
    const result = readRoster(bytes(changed.join("\n")));
    if (result.ok && toHex(result.value.trust.ledgerId) === toHex(trust.ledgerId))
      expect(keysOf(result.value.trust)).toEqual(keysOf(proven));
  }
});

test("a receipt of a later epoch needs that epoch in the package's roster", async () => {
  const receipt = stored("last.receipt");
  const path = `receipts/${/\nindex (\d+)\n/.exec(receipt.toString())?.[1]}.txt`;
  const verify = async (text: Uint8Array, trusted: Uint8Array | Trust): Promise<Package> => {
    const zip = await zipped(relisted({ MANIFEST: bytes("SHA256"), roster: text, [path]: receipt }));
    return Package.verify(new Uint8Array(zip), trusted, async () => {});
  };
  expect((await verify(bytes(roster), trust.ledgerId)).restsOnOldKeys).toBe(true);
  const current = { ...proven, fileEpoch: proven.newest.epoch };
  expect((await verify(bytes(roster), current)).restsOnOldKeys).toBe(false);
  for (const trusted of [trust.ledgerId, current]) {
    await expect(verify(stored("ledger/founding"), trusted)).rejects.toMatchObject({
      problem: "unknownSigners",
      file: path,
    });
  }
});
