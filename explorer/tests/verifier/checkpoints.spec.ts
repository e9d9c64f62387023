import { create } from "@bufbuild/protobuf";
import { expect, test } from "@playwright/test";

import { HandoverSchema } from "../../src/gen/muniment/v1/evidence_pb";
import { followHandovers, parseTrust, toHex, verifyCheckpoint } from "../../src/verifier";
import { cosignedAt, parseBody } from "../../src/verifier/checkpoint";
import { attempt } from "../../src/verifier/failure";
import { parseSignatureLine } from "../../src/verifier/note";
import { bytes, changed, ending, SUITE_NAMES, trustOf, valueOf, vectors } from "./support";
import type { BySuite, Change } from "./support";

const TRUST = vectors<{ text: string; changed: Change[] }>("trust");

test("changed trust files", () => {
  for (const change of TRUST.changed) {
    expect(ending(parseTrust(changed(TRUST.text, change)))[0], change.name).toBe(change.exit_code);
  }
});

test("a trust file has each field once, and exact numbers", () => {
  const parse = (from: string, to: string) => parseTrust(bytes(TRUST.text.replace(from, to)));
  expect(ending(parse('"q": 3', '"q": 3, "q": 3'))).toEqual([2, "trust"]);
  expect(ending(parse('"q": 3', '"q": 2'))).toEqual([2, "trust"]);
  expect(ending(parse('"q": 3', `"q": 3, "last": ${"[".repeat(50_000)}${"]".repeat(50_000)}`))).toEqual([
    2,
    "trust",
  ]);
  const { newest } = valueOf(parse('"node_id": 1', '"node_id": 18446744073709551615'));
  expect(newest.members[0].nodeId).toBe(2n ** 64n - 1n);
});

for (const suite of SUITE_NAMES) {
  test(`${suite}: a checkpoint`, () => {
    const each = vectors<
      BySuite<{
        note: string;
        members_digest: string;
        cosigned_s: number[][];
        existed_no_later_than_s: number;
        refused_bodies: { name: string; body: string }[];
      }>
    >("checkpoint")[suite];
    const checkpoint = valueOf(verifyCheckpoint(bytes(each.note), trustOf(suite)));
    expect(toHex(checkpoint.members.digest)).toBe(each.members_digest);
    expect(checkpoint.cosigners.map(({ member, timeS }) => [member.bureau, Number(timeS)])).toEqual(
      each.cosigned_s,
    );
    expect(Number(checkpoint.existedNoLaterThanS)).toBe(each.existed_no_later_than_s);
    expect(checkpoint.restsOnOldKeys).toBe(false);
    for (const { name, body } of each.refused_bodies)
      expect(attempt(() => parseBody(body)).ok, name).toBe(false);
  });

  test(`${suite}: cosignatures`, () => {
    const each = vectors<
      BySuite<{
        body: string;
        line: string;
        vkey: string;
        time_s: number;
        refused: { name: string; line: string }[];
      }>
    >("cosignature")[suite];
    const key = trustOf(suite).newest.members[0].cosigningKey;
    const timeOf = (text: string): bigint | undefined => {
      const line = parseSignatureLine(text);
      return line.label === key.label ? cosignedAt(suite, key.publicKey, each.body, line.bytes) : undefined;
    };
    expect([key.text, timeOf(each.line)]).toEqual([each.vkey, BigInt(each.time_s)]);
    for (const { name, line } of each.refused) expect(timeOf(line), name).toBeUndefined();
  });

  test(`${suite}: a handover proves the next epoch`, () => {
    const each =
      vectors<BySuite<Record<"checkpoint" | "new_members" | "new_members_digest", string>>>("handover")[
        suite
      ];
    const [trust, checkpoint] = [trustOf(suite), bytes(each.checkpoint)];
    const handover = create(HandoverSchema, { members: bytes(each.new_members), checkpoint });
    expect(ending(verifyCheckpoint(checkpoint, trust))).toEqual([5, "members"]);

    const later = valueOf(followHandovers(trust, [handover]));
    expect(toHex(later.newest.digest)).toBe(each.new_members_digest);
    expect(valueOf(verifyCheckpoint(checkpoint, later)).restsOnOldKeys).toBe(true);
    expect(valueOf(followHandovers(later, [handover])).epochs).toHaveLength(2);
    expect(ending(followHandovers(trust, [handover, handover]))).toEqual([3, "handover"]);
  });
}
