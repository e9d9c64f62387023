// The ledger page of a large ledger. MUNIMENT_BENCH_RECORDS sets its size.

import { expect, test } from "@playwright/test";

import { CHROMIUM } from "../support/chromium";
import { importAccesses } from "../support/log";
import { ledgerShown, transferredBytes } from "../support/overview";
import { DevLedger } from "../support/programs";

const RECORDS = Number(process.env.MUNIMENT_BENCH_RECORDS ?? 1_000_000);
const RUNS = 10;

test.use({ launchOptions: CHROMIUM, locale: "en" });

test(`the ledger page of ${RECORDS} records`, async ({ browser }) => {
  const ledger = await DevLedger.start("--auditor");
  try {
    await importAccesses(ledger, RECORDS);
    const { origin, token } = await ledger.explore("auditor");
    const [timesMs, bytes]: [number[], number[]] = [[], []];
    for (let run = 0; run < RUNS; run++) {
      const context = await browser.newContext();
      const page = await context.newPage();
      await page.addInitScript(`localStorage.setItem("token", "${token}")`);
      await page.goto(`${origin}/#/ledger`, { waitUntil: "commit" });
      await ledgerShown(page);
      // The page's clock starts with its navigation.
      timesMs.push(await page.evaluate(() => performance.now()));
      bytes.push(await transferredBytes(page));
      const total = await page.locator(".figure b").first().innerText();
      expect(Number(total.replaceAll(",", ""))).toBeGreaterThanOrEqual(RECORDS);
      await context.close();
    }
    timesMs.sort((one, other) => one - other);
    const median = (timesMs[RUNS / 2 - 1] + timesMs[RUNS / 2]) / 2;
    console.log(`transferred: ${Math.max(...bytes)} bytes`);
    console.log(`shown after: median ${median.toFixed(0)} ms, maximum ${timesMs[RUNS - 1].toFixed(0)} ms`);
  } finally {
    await ledger.stop();
  }
});
