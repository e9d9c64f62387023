import { readFileSync } from "node:fs";
import { env } from "node:process";

import { expect, test } from "@playwright/test";

import { parseTrust, partiesOf, reservationOf, verifyReceipt } from "../../src/verifier";
import type { Trust } from "../../src/verifier";
import { bytes, changed, ending, receiptOf, RECEIPTS, SUITE_NAMES, trustOf, valueOf } from "./support";

for (const suite of SUITE_NAMES) {
  test(`${suite}: valid receipts`, () => {
    for (const each of RECEIPTS[suite].verified) {
      const { leaf, checkpoint, admission } = valueOf(verifyReceipt(bytes(each.text), trustOf(suite)));
      expect(leaf.proven).toBe(true);
      expect(Number(leaf.stub.acceptedAtMs), each.name).toBe(each.accepted_at_ms);
      expect(Number(checkpoint.existedNoLaterThanS), each.name).toBe(each.existed_no_later_than_s);
      expect(admission?.bureau ?? 0, each.name).toBe(leaf.stub.submitter);
    }
  });

  test(`${suite}: tampered receipts`, () => {
    const trust = trustOf(suite);
    for (const change of RECEIPTS[suite].tampered) {
      const result = verifyReceipt(changed(receiptOf(suite), change), trust);
      expect(ending(result), change.name).toEqual([change.exit_code, change.step]);
    }
  });
}

test("a receipt shows the parties, and the conditions of a record's effect", () => {
  const { leaf } = valueOf(verifyReceipt(bytes(RECEIPTS.blake3.verified[0].text), trustOf("blake3")));
  expect(leaf.record?.body.case).toBe("accessExecuted");
  const access = leaf.record?.body.value as { provider: string; consumer: string };
  expect(leaf.record && partiesOf(leaf.record)).toEqual({
    providers: [access.provider],
    consumers: [access.consumer],
  });
  const reservations = [48, 84, 104, 106].map((kind) =>
    reservationOf({ ...leaf, stub: { ...leaf.stub, kind } }),
  );
  expect(reservations).toEqual([undefined, "own-target", undefined, "proposal"]);
});

type Line = { trust: string } | { name: string; file: string; exit_code: number; step: string | null };

/** Of the cases that end alike, the first few and then every n-th. */
const SAMPLE = { first: 10, every: 8 };

for (const name of [...SUITE_NAMES, "epochs"]) {
  test(`${name}: mutated receipts end as in the Rust verifier`, () => {
    test.skip(
      !env.MUNIMENT_CASES,
      "SKIPPED: set MUNIMENT_CASES to a directory of cases, such as target/verifier",
    );
    const lines = readFileSync(`${env.MUNIMENT_CASES}/${name}.jsonl`, "utf8").trimEnd().split("\n");
    const [seen, disagreements] = [new Map<string, number>(), [] as string[]];
    let trust: Trust | undefined;
    for (const line of lines.map((text): Line => JSON.parse(text))) {
      if ("trust" in line) {
        trust = valueOf(parseTrust(bytes(line.trust)));
        continue;
      }
      const expected = `${line.exit_code},${line.step ?? ""}`;
      const count = seen.get(expected) ?? 0;
      seen.set(expected, count + 1);
      if (env.MUNIMENT_CASES_ALL !== "1" && count >= SAMPLE.first && count % SAMPLE.every !== 0) continue;
      const found = trust && ending(verifyReceipt(Buffer.from(line.file, "base64"), trust)).join();
      if (found !== expected) disagreements.push(`${line.name}: ${found} instead of ${expected}`);
    }
    expect(disagreements).toEqual([]);
    expect(seen.size, "different endings").toBeGreaterThan(5);
  });
}
