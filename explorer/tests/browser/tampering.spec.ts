// One changed byte between the server and the browser is reported with the step that it breaks.

import { changeAfter, startProxy } from "../support/proxy";
import type { Tampering } from "../support/proxy";
import { expect, test } from "./fixtures";

const SEARCH = "search?data_set=dataset:insurance-status";
const inRecord = changeAfter("org:social-");
/** The sample ends with licences. */
const inLatestRecord = changeAfter("licence:F-");
/** Past the key's ID and the time, inside the signature itself. */
const inSignature = changeAfter(/\n\xe2\x80\x94 \S+ .{40}/);

const CASES: (Tampering & { what: string; route: string; step: string })[] = [
  {
    what: "a receipt's path",
    route: "record/7",
    step: "Inclusion",
    method: "GetReceipt",
    response: changeAfter("\nindex 7\n"),
  },
  {
    what: "a receipt's signature",
    route: "record/7",
    step: "Cosignatures",
    method: "GetReceipt",
    response: inSignature,
  },
  {
    what: "the leaf that is requested",
    route: "record/7",
    step: "Request",
    method: "GetReceipt",
    request: (body) => body.fill(8, 1),
  },
  { what: "a record of an answer", route: SEARCH, step: "Content", method: "Query", response: inRecord },
  {
    what: "a listed record",
    route: "ledger",
    step: "Content",
    method: "ListRecords",
    response: inLatestRecord,
  },
  {
    what: "the range that is requested",
    route: "ledger",
    step: "Request",
    method: "ListRecords",
    request: (body) => body.fill(body[1] ^ 1, 1, 2),
  },
];

for (const { what, route, step, ...tampering } of CASES) {
  test(`a changed byte in ${what} fails the step ${step}`, async ({ page, open, sample }) => {
    const proxy = await startProxy(sample.auditor, tampering);
    try {
      await open(route, proxy);
      await expect(page.getByRole("alert")).toContainText(`Verification failedFailing step: ${step}`);
      await expect(page.locator(".steps .failed b")).toHaveText(step);
      await expect(page.locator(".steps .failed ~ .passed")).toHaveCount(0);
      await expect(page.locator(".sentence")).toHaveCount(0);
      await expect(page.getByText(/Verified in this browser|Proven complete/)).toHaveCount(0);
    } finally {
      await proxy.stop();
    }
  });
}

test("a member that contradicts the pinned checkpoint is an alert", async ({ page, open }) => {
  const error = { class: "tampered", message: "two roots for one size" };
  await page.route("**/api/members", (route) =>
    route.fulfill({ json: [{ endpoint: "member:7443", error }] }),
  );

  for (const route of ["", "ledger"]) {
    await open(route);
    await expect(page.getByRole("heading", { level: 1 })).toHaveText(route ? "Ledger" : "Home");
    await expect(page.getByRole("alert")).toContainText("The ledger contradicts itself");
    await expect(page.getByRole("alert")).toContainText("member:7443: two roots for one size");
  }
});
