import { create } from "@bufbuild/protobuf";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { expect, test } from "@playwright/test";

import { RecordSchema } from "../../src/gen/muniment/v1/record_pb";
import { Kind } from "../../src/gen/muniment/v1/verdict_pb";
import { correctionsAmong } from "../../src/verifier";
import type { Leaf } from "../../src/verifier";

function leaf(
  index: number,
  submitter: number,
  kind: Kind,
  body: MessageInitShape<typeof RecordSchema>["body"],
  verdict = 0n,
): Leaf {
  return {
    index: BigInt(index),
    stub: { submitter, kind, verdict },
    record: create(RecordSchema, { body }),
  } as Leaf;
}

test("a correction of a correction applies to the original, if the same bureau submitted all", () => {
  const original = leaf(0, 1, Kind.ACCESS_EXECUTED, { case: "accessExecuted", value: { rows: 40n } });
  const stated = [
    [1, 0, "rows", "41"],
    [1, 1, "value", "42"],
    [1, 2, "corrected.value", "43"],
    [1, 1, "purpose", "care"],
    [1, 1, "reason", "A better reason"],
    [2, 3, "value", "9000"],
    [1, 6, "value", "9001"],
  ] as const;
  const leaves = stated.map(([submitter, target, field, value], at) =>
    leaf(at + 1, submitter, Kind.CORRECTED, {
      case: "corrected",
      value: { target: { index: BigInt(target) }, field, value },
    }),
  );
  expect(
    correctionsAmong(leaves)(original).map(({ field, value, isReplaced }) => [field, value, isReplaced]),
  ).toEqual([
    ["rows", "41", true],
    ["rows", "42", true],
    ["rows", "43", false],
    ["purpose", "care", false],
  ]);
});

test("a correction of a retry applies to the first report, and to no other", () => {
  const access = (index: number, submitter: number, rows: bigint, verdict = 0n) =>
    leaf(index, submitter, Kind.ACCESS_EXECUTED, { case: "accessExecuted", value: { rows } }, verdict);
  const reports = [access(0, 1, 40n), access(1, 2, 40n), access(2, 1, 7n), access(3, 1, 40n, 1n << 23n)];
  const value = { target: { index: 3n }, field: "rows", value: "4" };
  const corrections = correctionsAmong([
    ...reports,
    leaf(4, 1, Kind.CORRECTED, { case: "corrected", value }),
  ]);
  expect(reports.map((report) => corrections(report).length)).toEqual([1, 0, 0, 1]);
});

for (const [name, verdict] of Object.entries({ S03: 1n << 18n, "no flag": 0n }))
  test(`a correction of a copy with ${name} applies to the earlier copy`, () => {
    const access = (index: number, rows: bigint) =>
      leaf(index, 1, Kind.ACCESS_EXECUTED, { case: "accessExecuted", value: { rows } }, verdict);
    const reports = [access(0, 7n), access(1, 40n), access(2, 40n)];
    const value = { target: { index: 2n }, field: "rows", value: "4" };
    const corrections = correctionsAmong([
      ...reports,
      leaf(3, 1, Kind.CORRECTED, { case: "corrected", value }),
    ]);
    expect(reports.map((report) => corrections(report).length)).toEqual([0, 1, 1]);
  });
