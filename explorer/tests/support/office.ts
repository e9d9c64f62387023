// What the tests of a bureau's working day share.

import { setTimeout as wait } from "node:timers/promises";

import { expect, test } from "@playwright/test";
import type { Locator, Page } from "@playwright/test";

import type { DevLedger } from "./programs";

const HOUR_MS = 3_600_000;
const TEST_MS = 600_000;

/** The time in the zone of the tests' browser, as if it were UTC. */
function localNow(): Date {
  return new Date(Date.now() + 8 * HOUR_MS);
}

/** Such as `2027-01`. */
export function localMonth(monthsLater = 0): string {
  const now = localNow();
  return new Date(Date.UTC(now.getUTCFullYear(), now.getUTCMonth() + monthsLater)).toJSON().slice(0, 7);
}

/** Gives a test ten minutes within one month, whose figures it compares. */
export async function stayWithinMonth(): Promise<void> {
  test.setTimeout(2 * TEST_MS);

  const leftMs = Date.parse(localMonth(1)) - localNow().getTime();
  if (leftMs < TEST_MS) await wait(leftMs);
}

/** Makes a bureau a supervisor, by the votes of some others. */
export async function appoint(ledger: DevLedger, number: number, voters: readonly string[]): Promise<void> {
  const bureau_updated = {
    number,
    name: "Supervising Bureau",
    region: "gbt2260:340200",
    roles: ["ROLE_SUPERVISOR"],
  };
  for (const voter of voters) await ledger.submit(`${voter}-admin`, { bureau_updated });
}

export function link(within: Page | Locator, name: string | RegExp): Locator {
  return within.getByRole("link", { name, exact: true });
}

/** Opens a page from the main navigation, and then one of its tabs. */
export async function goTo(page: Page, name: string, tab?: string): Promise<void> {
  await link(page.getByRole("navigation", { name: "Main" }), name).click();
  if (tab) await link(page.getByRole("navigation", { name, exact: true }), tab).click();
}

/** Waits until the page has its heading, and nothing on it is loading. */
export async function settled(page: Page): Promise<void> {
  await expect(page.locator(".identity ~ * h1")).toBeVisible();

  // A part that has loaded may start another in the next rendering.
  await page.evaluate(async () => {
    for (let quietFrames = 0; quietFrames < 3;) {
      await new Promise(requestAnimationFrame);
      quietFrames = document.querySelector(".loading, [hidden][aria-busy]") ? 0 : quietFrames + 1;
    }
  });
}
