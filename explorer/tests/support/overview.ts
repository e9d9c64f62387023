import type { Page } from "@playwright/test";

/** Waits until the ledger page shows its counts, members and verified latest records. */
export async function ledgerShown(page: Page): Promise<void> {
  await page.waitForFunction(() =>
    [".figure b", ".checkpoint", ".card-head .status.good"].every((selector) =>
      document.querySelector(selector),
    ),
  );
}

/** The bytes that the page has transferred so far, with headers. */
export function transferredBytes(page: Page): Promise<number> {
  return page.evaluate(() =>
    [...performance.getEntriesByType("navigation"), ...performance.getEntriesByType("resource")].reduce(
      (sum, entry) => sum + (entry as PerformanceResourceTiming).transferSize,
      0,
    ),
  );
}
