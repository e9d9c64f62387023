import { create } from "@bufbuild/protobuf";
import { expect, test } from "@playwright/test";

import { RecordSchema } from "../../src/gen/muniment/v1/record_pb";
import { caseIn, statedReply } from "../../src/verifier";
import type { Leaf } from "../../src/verifier";

function remark(note: string, rules = 4): Leaf {
  const record = create(RecordSchema, {
    body: { case: "annotated", value: { target: { index: 2n }, note } },
  });
  return { index: 9n, stub: { submitter: 2, rules }, record } as Leaf;
}

test("only the exact form is a reply, and only from rules version 4", () => {
  const note = "muniment/v1/reply deny outside-grant: a: b\nc";
  expect(statedReply(remark(note))).toMatchObject({ verb: "deny", type: "outside_grant", text: "a: b\nc" });
  expect(statedReply(remark(note, 3))).toBeUndefined();
  for (const rest of ["accept-all missing: x", "deny missing", "deny missing:x", "deny other: x"])
    expect(statedReply(remark(`muniment/v1/reply ${rest}`)), rest).toBeUndefined();
});

test("a case's deadline is RFC 3339, from 1970 to 9999", () => {
  const deadline = (time: string): number | undefined => {
    const ground = `muniment/v1/case against 2 form answer-by ${time}: a: b`;
    return caseIn(create(RecordSchema, { body: { case: "caseOpened", value: { ground } } }))?.answerByMs;
  };
  expect(["1970-01-01T08:00:01.5+08:00", "1970-01-01t00:00:60.1239z"].map(deadline)).toEqual([1500, 60_123]);
  for (const time of [
    "2027-02-30T00:00:00Z",
    "2027-01-01T24:00:00Z",
    "2027-01-01T00:00Z",
    "1969-01-01T00:00:00Z",
    "9999-12-31T23:59:59-01:00",
  ])
    expect(deadline(time), time).toBeUndefined();
});
