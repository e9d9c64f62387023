// A forged trust file makes anything verify. The certificate must then differ from a genuine one.

import { createHash } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

import type { Locator, Page } from "@playwright/test";

import { forge } from "../support/forgery";
import { VERIFIER } from "../support/packages";
import { muniment } from "../support/programs";
import { RECEIPTS } from "../verifier/support";
import { card, choose, expect, fact, printedPages, test, upload } from "./fixtures";

const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");
const comparison = (page: Page): Locator => card(page, "Compare with a source that you trust");

test("a forged answer's certificate shows the invented keys, a genuine one's those of `trust show`", async ({
  page,
  sample: { ledger, offline },
}) => {
  const genuine = await readFile(ledger.trustFile, "utf8");
  const shown = await muniment("trust", "show", ledger.trustFile);
  const [saved, answerFile, trustFile] = ["real.answer", "forged.answer", "forged.json"].map((name) =>
    join(ledger.dir, name),
  );
  await ledger.run("auditor", "query", "--flag", "A03", "--save", saved);
  await page.goto(offline);
  await choose(page, saved, ledger.trustFile);
  await expect(fact(comparison(page), "SHA-256 of the trust file")).toHaveText(sha256(genuine));
  const real = await comparison(page).locator("code").allInnerTexts();
  expect(real.filter((value) => !shown.includes(value))).toEqual([]);

  const { trust, answer, keys } = forge(genuine);
  await Promise.all([writeFile(answerFile, answer), writeFile(trustFile, trust)]);
  await choose(page, answerFile, trustFile);
  await expect(fact(page, "File")).toHaveText("forged.answer");
  await expect(page.getByRole("article")).toContainText("Proven complete");
  await expect(fact(page, "Signed in")).toHaveText(
    "epoch 0, in which 2 of 3 members must sign; the trust file ends at epoch 1",
  );
  const digest = await fact(page, "Member list of epoch 0").innerText();
  const [ledgerId, ...forged] = await comparison(page).locator("code").allInnerTexts();
  expect([ledgerId, ...forged]).toEqual([real[0], sha256(trust), digest, ...keys]);
  expect(forged.filter((value) => shown.includes(value))).toEqual([]);

  const printed = await muniment("verify", answerFile, "--trust", trustFile);
  expect(forged.filter((value) => !printed.includes(value))).toEqual([]);
  expect(real.slice(1).filter((value) => printed.includes(value))).toEqual([]);

  await page.getByRole("button", { name: "中文" }).click();
  await expect(card(page, "请与可信来源核对").locator("code")).toHaveText([ledgerId, ...forged]);
});

test("a failure names the trust file, whose forger could otherwise discredit real evidence", async ({
  page,
  sample: { ledger, offline },
}) => {
  const { trust } = forge(await readFile(ledger.trustFile, "utf8"));
  const receipt = await ledger.run("auditor", "receipt", "get", "7");
  await page.goto(offline);
  await choose(page, upload("receipt.txt", receipt), upload("trust.json", trust));
  await expect(page.getByRole("alert")).toContainText(`SHA-256 of the trust file: ${sha256(trust)}`);
});

test("a receipt's certificate shows where its handovers start, and the submitter's key", async ({
  page,
  sample,
}) => {
  const { trust, verified } = RECEIPTS.sha256;
  const receipt = verified.find(({ name }) => name === "record after a handover")?.text ?? "";
  const digest = Buffer.from(/^members 1 (.*)$/m.exec(receipt)?.[1] ?? "", "base64").toString("hex");
  // The sum is that of the file's bytes, not of the text that is parsed.
  const mailed = `\ufeff${JSON.stringify(trust)}\r\n`;
  await page.goto(sample.offline);
  await choose(page, upload("receipt.txt", receipt), upload("trust.json", mailed));
  await expect(fact(page, "SHA-256 of the trust file")).toHaveText(sha256(mailed));
  await expect(fact(page, "Signed in")).toHaveText(/^epoch 1, .*; handovers lead there from epoch 0$/);
  await expect(fact(page, "Member list of epoch 1")).toHaveText(digest);
  await expect(fact(page, "Member list of epoch 0")).toHaveText(/^[0-9a-f]{64}$/);
  await expect(fact(page, "Submitter’s key")).toHaveText(/^\S{43}=$/);
  expect(await printedPages(page)).toBe(1);
});

test("the keys of 32 members fit on one page", async ({ page }) => {
  const codes = Array.from({ length: 32 }, (_, position) => `bureau-${position + 10}`);
  const { trust, answer } = forge(JSON.stringify(RECEIPTS.sm3.trust), codes);
  await page.goto(VERIFIER);
  await choose(page, upload("answer.txt", answer), upload("trust.json", trust));
  await expect(fact(page, "bureau-41")).toBeVisible();
  expect(await printedPages(page)).toBe(1);
});
