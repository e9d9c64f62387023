// Which record a page accepts as the write that its reader reviewed, after a second person's review.

import { create } from "@bufbuild/protobuf";
import { expect, test } from "@playwright/test";

import { differsOnlyByReview } from "../../src/app/write/moved-times";
import { RecordSchema } from "../../src/gen/muniment/v1/record_pb";

function grant(reviewedMs: bigint, fromMs: bigint, quotaRows = 5n) {
  const body = { case: "authorisationGranted", value: { valid: { fromMs }, quotaRows } } as const;
  return create(RecordSchema, { occurredAt: { fromMs: reviewedMs }, body });
}

test("a second review may move only a start that has passed, and only to its own time", () => {
  expect(differsOnlyByReview(grant(100n, 99n), grant(500n, 500n))).toBe(true);
  expect(differsOnlyByReview(grant(100n, 900n), grant(500n, 900n))).toBe(true);
  expect(differsOnlyByReview(grant(600n, 600n), grant(500n, 500n))).toBe(true);

  expect(differsOnlyByReview(grant(100n, 900n), grant(500n, 500n))).toBe(false);
  expect(differsOnlyByReview(grant(100n, 99n), grant(500n, 1n))).toBe(false);
  expect(differsOnlyByReview(grant(100n, 99n), grant(500n, 900n))).toBe(false);
  expect(differsOnlyByReview(grant(100n, 99n), grant(500n, 500n, 6n))).toBe(false);
});
