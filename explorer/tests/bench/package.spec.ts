// The largest package in the offline verifier. MUNIMENT_BENCH_SUITE chooses its ledger's suite.

import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";

import { expect, test } from "@playwright/test";

import { CHROMIUM } from "../support/chromium";
import { importAccesses } from "../support/log";
import { VERIFIER } from "../support/packages";
import { DevLedger } from "../support/programs";

const RECORDS = 10_000;
const SUITE = process.env.MUNIMENT_BENCH_SUITE ?? "sm3";

test.use({ launchOptions: CHROMIUM, locale: "en" });

test(`a package of ${RECORDS} records, suite ${SUITE}`, async ({ page }) => {
  const ledger = await DevLedger.start("--auditor", "--suite", SUITE);
  try {
    await importAccesses(ledger, RECORDS);
    const path = join(ledger.dir, "case.zip");
    await ledger.run("auditor", "evidence", "export", path, "--kind", "access_executed");
    await ledger.members.stop();

    await page.goto(VERIFIER);
    await page.locator("input[type=file]").first().setInputFiles(path);
    const longestMs = await page.evaluateHandle(() => {
      const longest = { value: 0 };
      new PerformanceObserver((tasks) => {
        longest.value = Math.max(longest.value, ...tasks.getEntries().map(({ duration }) => duration));
      }).observe({ type: "longtask" });
      return longest;
    });
    const { ledger_id } = JSON.parse(await readFile(ledger.trustFile, "utf8"));
    const startMs = Date.now();
    await page.getByRole("textbox", { name: "Ledger ID" }).fill(ledger_id);
    await expect(page.getByRole("progressbar", { name: "Verifying the receipts" })).toBeVisible();
    await page.locator("article, [role=alert]").waitFor();
    const seconds = (Date.now() - startMs) / 1000;
    await expect(page.getByRole("article")).toContainText("Proven complete: 10,000 matching records.");
    await expect(page.getByRole("article")).toContainText("lists only 200 of 10,000 records");
    console.log(`zip file: ${((await stat(path)).size / 2 ** 20).toFixed(1)} MiB`);
    console.log(
      `verified after ${seconds.toFixed(1)} s; longest task ${(await longestMs.jsonValue()).value} ms`,
    );
  } finally {
    await ledger.stop();
  }
});
