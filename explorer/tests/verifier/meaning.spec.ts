// The certificate says of a record what the report of `muniment verify` says.

import { fromJson, toJson } from "@bufbuild/protobuf";
import type { JsonValue } from "@bufbuild/protobuf";
import { expect, test } from "@playwright/test";

import { RecordSchema } from "../../src/gen/muniment/v1/record_pb";
import { firstUncovered, FollowUps } from "../../src/package/follow-ups";
import { LicenceDecisions } from "../../src/package/licences";
import { actOf, consentOf, correctionsAmong, FLAG_BITS, inEffect } from "../../src/verifier";
import type { FlagCode, Leaf } from "../../src/verifier";
import { kindOf } from "../../src/verifier/kinds";
import { vectors } from "./support";

interface Vector {
  record: JsonValue;
  accepted_at_ms?: number;
  flags?: FlagCode[];
  in_effect?: JsonValue;
  act?: string;
  consent?: string;
  covered_by?: number;
  follow_ups?: { leaf: number; uncovered: number | null }[];
}

const { accepted_at_ms, cases } = vectors<{
  accepted_at_ms: number;
  cases: { what: string; leaves: Vector[] }[];
}>("meaning");

function leafOf(
  { record: json, flags = [], accepted_at_ms: acceptedMs = accepted_at_ms }: Vector,
  index: number,
): Leaf {
  const record = fromJson(RecordSchema, json);
  const stub = {
    kind: kindOf(record),
    rules: 6,
    submitter: record.submitter,
    acceptedAtMs: BigInt(acceptedMs),
    verdict: flags.reduce((bits, code) => bits | (1n << BigInt(FLAG_BITS[code])), 0n),
  };
  return { index: BigInt(index), stub, record } as Leaf;
}

for (const { what, leaves: expected } of cases) {
  test(what, () => {
    const leaves = expected.map(leafOf);
    const corrections = correctionsAmong(leaves);

    const followUps = new FollowUps();
    const licences = new LicenceDecisions((one, other) => one === other);
    const earlier = new Map<bigint, Leaf>();
    for (const leaf of leaves) {
      followUps.add(leaf, earlier);
      licences.add(leaf);
      earlier.set(leaf.index, leaf);
    }

    for (const [at, leaf] of leaves.entries()) {
      const { record, in_effect = record, act, consent, covered_by, follow_ups = [] } = expected[at];
      const current = inEffect(leaf, corrections(leaf));
      const beside = followUps.of(leaf).map((followUp) => {
        const uncovered = firstUncovered(followUp, corrections(leaf));
        return {
          leaf: Number(followUp.index),
          uncovered: uncovered === undefined ? null : Number(uncovered),
        };
      });

      expect(current.record && toJson(RecordSchema, current.record), `leaf ${at}`).toEqual(
        toJson(RecordSchema, fromJson(RecordSchema, in_effect)),
      );
      expect(licences.ofUse(current)?.coveredBy?.toString(), `leaf ${at}`).toBe(covered_by?.toString());
      expect([actOf(current), consentOf(leaf, current), beside], `leaf ${at}`).toEqual([
        act,
        consent,
        follow_ups,
      ]);
    }
  });
}
