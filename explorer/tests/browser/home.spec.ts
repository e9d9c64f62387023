// Home, the report, licences and a person's request, as an ordinary bureau sees them in the sample.

import { audit } from "../support/audit";
import { goTo, link, localMonth, settled } from "../support/office";
import { transferredBytes } from "../support/overview";
import { asInProvince } from "../support/province";
import { button } from "../support/writes";
import { card, expect, fact, printedPages, test } from "./fixtures";

const ISSUER = "Hefei Market Regulation Department";

for (const locale of ["en", "zh-CN"]) {
  test.describe(locale, () => {
    test.use({ locale, viewport: { width: 1366, height: 720 } });

    test("Home fits a laptop's screen, and the report two sheets", async ({ page, open, sample }) => {
      await asInProvince(page);

      for (const code of ["hefei", "bozhou", "wuhu"]) {
        const bureau = await sample.ledger.demo(code);
        await open("", bureau);
        await settled(page);
        await expect(page.locator(".bars li")).toHaveCount(6);
        expect(await page.evaluate(() => document.documentElement.scrollHeight), code).toBeLessThanOrEqual(
          720,
        );
        await expect(page.getByRole("main")).not.toContainText(/\b[ALSTV]\d\d\b|\w+:\w+|Leader|主节点/);

        await open(`report?month=${localMonth(-1)}`, bureau);
        await expect(page.locator(".questions")).toBeVisible();
        expect(await printedPages(page), code).toBeLessThanOrEqual(2);
        await bureau.stop();
      }
    });
  });
}

test("Home loads within 200 KiB, and counts what the commands list", async ({ page, open, sample }) => {
  const waiting = await sample.ledger.json<{ kind: string }[]>("hefei", "waiting");
  const count = (kind: string): number => waiting.filter((row) => row.kind === kind).length;
  expect(["application", "objection", "recall"].map(count)).toEqual([1, 1, 1]);

  await open("", await sample.ledger.explore("hefei"));
  await settled(page);
  await expect(card(page, "What waits for us").locator("li b")).toContainText([
    "1 application to decide",
    "1 objection to answer",
    "1 recall to confirm",
  ]);
  expect(await transferredBytes(page)).toBeLessThanOrEqual(200 * 1024);
});

test("a page whose script cannot be fetched says why, and loads at the next try", async ({
  page,
  open,
  sample,
}) => {
  await open("", await sample.ledger.explore("hefei"));
  await settled(page);

  await page.route("**/*", (route) => route.fulfill({ status: 401 }));
  await goTo(page, "Inbox");
  await expect(page.getByRole("main")).toContainText("session has ended");

  await page.unrouteAll();
  await button(page, "Try again").click();
  await expect(card(page, "By due date")).toBeVisible();
});

test("a bureau's own use of a revoked licence is not called the issuer's report", async ({
  page,
  open,
  sample,
}) => {
  await open("inbox", await sample.ledger.explore("bozhou"));

  const row = card(page, "By due date").getByRole("row", { name: "not recorded as usable" });
  await expect(row).toContainText("A licence or data set of Hefei Data Bureau");
});

test("applications show while the findings are still being prepared", async ({ page, open, sample }) => {
  await page.route(/api\/(inbox|reconcile)$/, (route) =>
    route.fulfill({ status: 503, json: { class: "filling", message: "" } }),
  );
  await open("", await sample.ledger.explore("hefei"));

  await expect(card(page, "What waits for us")).toContainText(/1 application to decide.*being prepared/);
  await expect(page.getByText("No misuse by us")).toHaveCount(0);
});

test("a bureau checks another's licence by its printed number", async ({ page, open, sample }) => {
  await open("", await sample.ledger.explore("bozhou"));
  await goTo(page, "Licences");

  for (const [number, status] of [
    [" F-101 ", "Valid"],
    ["F-102", "Not valid: suspended"],
    ["F-103", "Not valid: expired"],
    ["f-101", "Unknown"],
  ]) {
    await page.getByLabel("Licence number").fill(number);
    await page.getByLabel("Issuer").fill(ISSUER);
    await button(page, "Check").click();
    await expect(page.getByRole("heading", { level: 1 })).toHaveText(`Licence ${number.trim()}`);
    await expect(page.locator(".state .notice-title")).toHaveText(status);
    await expect(page.locator("dt")).toHaveText(["Issuer", "Ledger", "Ledger ID"]);
  }

  await page.getByLabel("Issuer").fill("Hefei Markets");
  await button(page, "Check").click();
  await expect(page.getByRole("alert")).toContainText("No bureau or department has this name");

  await goTo(page, "Licences");
  await link(page, "F-202").first().click();
  await expect(page.locator(".state .notice-title")).toHaveText("Not valid: suspended");
  await expect(fact(card(page, "Present state"), "Type")).toHaveText("食品经营许可证");
  await expect(page.locator(".timeline > li")).toHaveCount(2);
});

test("a person's letter lists their uses, and the number stays out of every address", async ({
  page,
  open,
  sample,
}) => {
  const requests: string[] = [];
  page.on("request", (request) => requests.push(`${request.url()} ${request.postData() ?? ""}`));

  await open("person", await sample.ledger.explore("hefei"));
  await expect(page.getByText("needs the role")).toBeVisible();
  await expect(link(page, "A person’s request")).toHaveCount(0);

  await open("", await sample.ledger.demo("hefei"));
  await goTo(page, "A person’s request");
  await page.getByLabel("ID number").fill("110105194912310021");
  await button(page, "Search").click();
  await expect(page.getByRole("alert")).toContainText("incomplete or mistyped");

  await page.getByLabel("ID number").fill("sample:417");
  await button(page, "Search").click();

  // The sample's story has six accesses and six uses of the licence. The last of each came after its revocation.
  const letter = page.getByRole("article");
  await expect(letter.getByRole("row", { name: "Medical insurance status" })).toHaveCount(6);
  await expect(letter.getByRole("row", { name: "Licence food-business/0417" })).toHaveCount(6);
  await expect(letter).toContainText(`It found ${await letter.locator("tbody tr").count()} uses`);
  await expect(letter).toContainText("Other bureaus’ records");
  await expect(letter).not.toContainText("sample:417");
  await audit(page, ".letter");

  const kept = await page.evaluate(() =>
    JSON.stringify([location.href, document.title, localStorage, sessionStorage]),
  );
  expect([kept, ...requests].filter((text) => /sample(:|%3A)417/.test(text))).toEqual([
    expect.stringMatching(/\/api\/person \{/),
  ]);

  await page.emulateMedia({ media: "print" });
  await expect(page.getByLabel("ID number")).toBeHidden();
  await page.emulateMedia({ media: "screen" });

  await page.getByLabel("ID number").fill("sample:418");
  await expect(letter).toHaveCount(0);
});
