// What the pages say about results from a store.

import type { Reconciliation } from "../../src/app/generated/json";
import { expect, test } from "./fixtures";

test("the inbox shows the first fill, and then how far it is behind", async ({ page, open }) => {
  const progress = { done: 32_000, total: 90_000 };
  const store = { records_behind: 1200, own_records_behind: 1, age_ms: 5000, current: false };
  let isFilled = false;
  await page.route("**/api/inbox", async (route) => {
    if (!isFilled) return route.fulfill({ status: 503, json: { class: "filling", message: "", progress } });

    const inbox = (await (await route.fetch()).json()) as { basis: object };
    return route.fulfill({ json: { ...inbox, basis: { ...inbox.basis, store } } });
  });

  await open("inbox");
  await expect(page.getByRole("progressbar", { name: "Records read 32,000 / 90,000" })).toBeVisible();

  isFilled = true;
  await expect(page.getByText("This result is 5 s old")).toBeVisible();
  await expect(page.getByText("does not cover: 1,200")).toContainText("recorded but not yet shown: 1.");

  // The list of served data makes a call of its own.
  await page.unrouteAll({ behavior: "wait" });
});

test("a large reconciliation takes whole hours, and only counts what matches", async ({ page, open }) => {
  await page.route("**/api/reconcile", async (route) => {
    const report = (await (await route.fetch()).json()) as Reconciliation;
    return route.fulfill({ json: { ...report, exchanges: [], matched_only_counted: true } });
  });

  await open("reconciliation?status=matched");
  await expect(page.getByText("they are only counted")).toBeVisible();
  await expect(page.getByRole("button", { name: "Download these exchanges as CSV" })).toHaveCount(0);

  await page.getByLabel("From (UTC+8)").fill("2026-01-01T08:30");
  await expect(page.locator("[name=since]:invalid")).toHaveCount(1);
  await page.getByLabel("From (UTC+8)").fill("2026-01-01T08:00");
  await expect(page.locator("[name=since]:invalid")).toHaveCount(0);
});
