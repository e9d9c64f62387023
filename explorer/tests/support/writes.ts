// What the console's tests put into a ledger, and how they go through a write.

import { randomUUID } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";

import { expect } from "@playwright/test";
import type { Locator, Page } from "@playwright/test";

import type { ListedFinding } from "../../src/app/generated/json";
import type { DevLedger } from "./programs";

const MAPPING = `
name = "claims"
format = "csv"
kind = "access_executed"

[record]
occurred_at = { field = "time" }
actor.system = { constant = "system:test" }

[body]
side = { constant = "provider" }
exchange = { field = "id" }
provider = { constant = "bureau:hefei" }
consumer = { template = "bureau:{accused}" }
data_set = { constant = "dataset:a" }
`;

export const WORDS = {
  en: {
    text: "Reasons",
    review: "Review",
    confirm: "Confirm and record",
    done: "exactly what you reviewed",
    close: "Close",
  },
  zh: { text: "理由", review: "核对", confirm: "确认并写入", done: "与您核对的完全一致", close: "关闭" },
};

/** Hefei claims a use without a grant, once for each name in `accused`. */
export async function claim(ledger: DevLedger, accused: readonly string[]): Promise<void> {
  const [mapping, log] = ["claims.toml", "claims.csv"].map((name) => join(ledger.dir, name));
  const rows = accused.map((name) => `${new Date().toJSON()},${randomUUID().replace(/\d/g, "x")},${name}\n`);
  await writeFile(mapping, MAPPING);
  await writeFile(log, `time,id,accused\n${rows.join("")}`);
  await ledger.run("hefei", "record", "import", "--mapping", mapping, log);
}

export function claimsAgainst(ledger: DevLedger, bureau: string): Promise<ListedFinding[]> {
  return ledger.json(bureau, "finding", "list", "--bureau", bureau, "--type", "outside-grant");
}

export function button(within: Page | Locator, name: string | RegExp): Locator {
  return within.getByRole("button", { name, exact: true });
}

/** Opens the inbox's list of answered findings. */
export async function showAnswered(page: Page): Promise<void> {
  await page.getByText("Show answered and other findings").click();
}

/** Types the text into the open form, and goes on to the review. */
export async function review(page: Page, text: string, words = WORDS.en): Promise<void> {
  await page.getByRole("dialog").getByLabel(words.text, { exact: true }).fill(text);
  await button(page.getByRole("dialog"), words.review).click();
}

/** Confirms the open review, waits until its receipts are verified, and closes the dialog. */
export async function record(page: Page, words = WORDS.en): Promise<void> {
  const dialog = page.getByRole("dialog");
  await button(dialog, words.confirm).click();
  await expect(dialog).toContainText(words.done);
  await button(dialog, words.close).click();
}
