// The console's writes when something goes wrong, and without a mouse or a wide screen. It needs no login.

import { join } from "node:path";

import type { Locator, Page, Route } from "@playwright/test";

import { audit } from "../support/audit";
import { goTo, link, settled } from "../support/office";
import { muniment } from "../support/programs";
import type { DevLedger } from "../support/programs";
import { button, claim, claimsAgainst, record, review, showAnswered, WORDS } from "../support/writes";
import { test as base, card, expect, fact, numbers } from "./fixtures";

const MARKUP = "<img src=x onerror=alert(1)> {record} <b>bold</b>";

/** A ledger with two claims against Bozhou, whose console is open at the first page. */
const test = base.extend<{ ledger: DevLedger }>({
  ledger: async ({ page, origins, newLedger }, use) => {
    const ledger = await newLedger();
    await claim(ledger, ["bozhou", "bozhou"]);
    const { origin, token } = await ledger.demo("bozhou");
    origins.add(origin);
    await page.goto(`${origin}/#token=${token}`);
    await use(ledger);
  },
});

async function replies(ledger: DevLedger): Promise<unknown[]> {
  return ledger.json("bozhou", "query", "--kind", "annotated");
}

/** Presses Tab until `target` has the focus, and then Enter. */
async function reach(page: Page, target: Locator): Promise<void> {
  await expect(target).toBeVisible();
  for (let presses = 0; !(await target.evaluate((it) => it === document.activeElement)); presses++) {
    expect(presses).toBeLessThan(60);
    await page.keyboard.press("Tab");
  }
  await page.keyboard.press("Enter");
}

test("a reply takes only a keyboard and a telephone's screen, and its text stays text", async ({
  page,
  ledger,
}) => {
  const dialog = page.getByRole("dialog");
  await page.setViewportSize({ width: 375, height: 700 });
  await expect(page.getByText("Demonstration: there is no login")).toBeVisible();
  await expect(button(page, "Sign out")).toHaveCount(0);
  await reach(page, page.getByRole("link", { name: "Go to the inbox" }));
  await audit(page, ".write-actions");
  await expect(page.locator("body")).not.toContainText(/muniment (finding|explore)|local program|locally/);
  await reach(page, button(page, /^Reply to all 2/));
  await expect(dialog.getByRole("heading", { name: "Step 1" })).toBeFocused();
  for (const key of ["Tab", "ArrowDown", "Tab"]) await page.keyboard.press(key);
  await page.keyboard.insertText(MARKUP);

  await page.keyboard.press("Escape");
  await expect(page.locator("dialog")).toHaveCount(0);
  await expect(button(page, /^Reply to all 2/)).toBeFocused();
  await page.keyboard.press("Enter");
  await expect(dialog.getByLabel("Reasons")).toHaveValue(MARKUP);
  await audit(page, "dialog form");

  await reach(page, button(dialog, "Review"));
  await expect(dialog.getByRole("heading", { name: "Step 2" })).toBeFocused();
  await expect(fact(dialog, "Your bureau’s answer")).toHaveText("Explain");
  await expect(fact(dialog, "Reasons")).toHaveText(MARKUP);
  await audit(page, "dialog");
  expect(await replies(ledger)).toEqual([]);

  await reach(page, button(dialog, "Confirm and record"));
  await expect(dialog.getByRole("heading", { name: "Step 3" })).toBeFocused();
  await expect(dialog).toContainText("checked with code from your bureau’s console");
  await expect(dialog).toContainText(MARKUP);
  await expect(page.getByText("Nothing waits.")).toBeVisible();
  await audit(page, "dialog .good");
  await reach(page, button(dialog, "Close"));
  await expect(page.getByRole("heading", { level: 1 })).toBeFocused();

  await reach(page, page.getByText("Show answered and other findings"));
  await expect(page.getByText(MARKUP).filter({ visible: true })).toHaveCount(2);
});

test("a refusal says why in the page's language, and keeps what was typed", async ({ page, ledger }) => {
  const [dialog, alert] = [page.getByRole("dialog"), page.getByRole("dialog").getByRole("alert")];
  const personal = "Call 13812345678 or 11010519491231002X";
  await page.getByRole("link", { name: "Go to the inbox" }).click();
  await button(page, /^Reply to all 2/).click();
  await review(page, personal);
  await expect(alert).toContainText("A choice is missing");
  await dialog.getByLabel("Deny It did not").check();
  await button(dialog, "Review").click();
  await expect(alert).toContainText(/seems to contain personal data.*Nothing was recorded/);
  await expect(dialog.locator("[data-failure]")).toBeFocused();
  await audit(page, "dialog .bad");
  await page.keyboard.press("Escape");

  await button(page, "中文").click();
  await button(page, /^一并答复 2/).click();
  await expect(dialog.getByLabel("理由")).toHaveValue(personal);
  await review(page, "长".repeat(700), WORDS.zh);
  await expect(alert).toContainText(/文字过长.*未写入任何记录/);
  await expect(alert).not.toContainText(/[a-z]{3}/);
  expect(await replies(ledger)).toEqual([]);

  await test.step("a colleague was faster", async () => {
    const shown = numbers(await claimsAgainst(ledger, "bozhou"));
    await ledger.run("bozhou", "finding", "accept", ...shown);
    await claim(ledger, ["bozhou"]);
    await review(page, "从未调用。", WORDS.zh);
    await expect(alert).toContainText(/情况已有变化.*未写入任何记录/);
    await button(dialog, "刷新页面").click();
    await button(card(page, "按期限排列"), /^答复/).click();
    await expect(dialog.getByLabel("理由")).toHaveValue("从未调用。");
    await button(dialog, "取消").click();
    await button(page, "English").click();
  });

  await test.step("an acceptance must be retracted", async () => {
    await showAnswered(page);
    await button(page, /^Change the reply/)
      .first()
      .click();
    await dialog.getByLabel("Deny It did not").check();
    await review(page, "Accepted by mistake.");
    await expect(alert).toContainText("already accepted");
    await dialog.getByLabel("Retract").check();
    await button(dialog, "Review").click();
    await record(page);
  });

  await test.step("a correction must be read", async () => {
    const corrected = Math.max(...(await claimsAgainst(ledger, "bozhou")).map(({ leaf }) => leaf));
    const correction = { target: { index: corrected }, field: "rows", value: "7", reason: "Wrong" };
    await ledger.submit("hefei", { corrected: correction });
    await page.getByRole("link", { name: `Record ${corrected}`, exact: true }).click();
    await button(page, /^Reply: Record/).click();
    await dialog.getByLabel("Accept It happened").check();
    await review(page, "");
    await expect(alert).toContainText("has been corrected");
    await dialog.getByLabel("I have read").check();
    await button(dialog, "Review").click();
    await record(page);
    await expect(page.getByText("Established: accepted by the bureau")).toBeVisible();
  });
});

test("a lost response is confirmed again, and another record's receipt is noticed", async ({
  page,
  ledger,
}) => {
  const [dialog, alert] = [page.getByRole("dialog"), page.getByRole("dialog").getByRole("alert")];
  const deny = async (): Promise<void> => {
    await button(page, /^Reply: Record/)
      .first()
      .click();
    await dialog.getByLabel("Deny It did not").check();
    await review(page, "We never called.");
    await button(dialog, "Confirm and record").click();
  };
  const once = { times: 1 };
  await page.getByRole("link", { name: "Go to the inbox" }).click();
  const loseResponse = async (route: Route): Promise<void> => {
    // The dialog must not be left while the outcome is open.
    for (const key of ["Escape", "Escape"]) await page.keyboard.press(key);
    await route.fetch();
    await route.abort();
  };
  await page.route("**/api/confirm", loseResponse, once);
  await deny();
  await expect(alert).toContainText("not known whether this was recorded");
  await expect(button(dialog, "Back")).toHaveCount(0);

  await button(dialog, "Close").click();
  await button(page, "Find out").click();

  // This request writes nothing, but the first still may have.
  await page.route("**/api/confirm", (route) => route.fulfill({ status: 401, json: {} }), once);
  await button(dialog, "Confirm again").click();
  await expect(alert).toContainText(/session has ended.*not known whether this was recorded/);

  await page.route("**/api/GetReceipt", (route) => route.fulfill({ status: 502, body: "<html>" }), once);
  await button(dialog, "Confirm again").click();
  await expect(dialog).toContainText("Recorded, but not yet verified");
  await button(dialog, "Check again").click();
  await expect(dialog).toContainText(WORDS.en.done);
  const recorded = Number(await dialog.locator(".notice a").innerText());
  expect(await replies(ledger)).toMatchObject([{ leaf: recorded }]);
  await button(dialog, "Close").click();

  await page.route("**/api/confirm", (route) => route.fulfill({ json: { leaves: [recorded] } }), once);
  await deny();
  await expect(alert).toContainText("The receipt does not confirm what you reviewed");
});

test("an acceptance of many findings has several records, of which a part may fail", async ({
  page,
  ledger,
}) => {
  const dialog = page.getByRole("dialog");
  await claim(ledger, Array<string>(64).fill("bozhou"));
  await page.getByRole("link", { name: "Go to the inbox" }).click();
  await button(page, /^Reply to all 66/).click();
  await dialog.getByLabel("Accept It happened").check();
  await review(page, "");
  await expect(dialog.getByRole("heading", { level: 3 })).toHaveText(["Part 1 of 2", "Part 2 of 2"]);
  const json = { class: "unavailable", message: "no quorum", recorded: "partly", leaves: [66] };
  await page.route("**/api/confirm", (route) => route.fulfill({ status: 503, json }), { times: 1 });
  await button(dialog, "Confirm and record").click();
  await expect(dialog.getByRole("alert")).toContainText("Only a part was recorded: records 66.");
  await button(dialog, "Confirm again").click();
  await expect(dialog).toContainText(WORDS.en.done);
  expect(await replies(ledger)).toHaveLength(2);
});

test("a case is answered, a search is exported, and a proposal names its command", async ({
  page,
  ledger,
}) => {
  const dialog = page.getByRole("dialog");
  const bureau_updated = { number: 3, name: "wuhu", region: "gbt2260:340200", roles: ["ROLE_SUPERVISOR"] };
  await ledger.submit("hefei-admin", { bureau_updated });
  await goTo(page, "Ledger", "Proposals");
  await expect(page.getByRole("main")).toContainText(/proposed for bureau 3.*Pending, with 1 of 2 approvals/);
  await audit(page, ".commands");
  await ledger.run("bozhou-admin", ...(await page.locator(".commands code").innerText()).split(" ").slice(1));

  const [{ leaf }] = await claimsAgainst(ledger, "bozhou");
  const terms = ["--against", "bozhou", "--type", "outside-grant", "--answer-by", "2100-01-01"];
  await ledger.run("wuhu", "case", "open", String(leaf), ...terms, "--ground", MARKUP);
  await goTo(page, "Inbox");
  await link(page, /^Case to answer/).click();
  await button(page, /^Answer the case/).click();
  await expect(dialog).toContainText(MARKUP);
  await dialog.getByLabel("Explain").check();
  await review(page, "A drill.");
  await record(page);
  await expect(card(page, "Present state")).toContainText("A drill.");

  // The demonstration has every role, but Bozhou is no supervisor.
  const supervising = button(page, /^(Open a|Close the) case/);
  await expect(supervising).toHaveCount(0);

  await goTo(page, "Inbox");
  await settled(page);
  await expect(link(page, /^Case to answer/)).toHaveCount(0);
  await expect(supervising).toHaveCount(0);

  await page.goto(new URL("#/search?consumer=bureau:bozhou", page.url()).href);
  await page.getByText("Evidence package").click();
  const [file] = await Promise.all([
    page.waitForEvent("download"),
    button(page, "Download a package").click(),
  ]);
  await audit(page, ".package .notice");
  const path = join(ledger.dir, "search.zip");
  await file.saveAs(path);
  expect(await muniment("verify", path, "--trust", ledger.trustFile)).toMatch(/complete/i);
});
