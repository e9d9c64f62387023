import type { Page } from "@playwright/test";

import { audit } from "../support/audit";
import { localMonth, settled } from "../support/office";
import { choose, expect, LICENCE, test, upload } from "./fixtures";

const SETTINGS = [
  { locale: "en", lang: "en", colorScheme: "light", width: 1280 },
  { locale: "zh-CN", lang: "zh-Hans", colorScheme: "dark", width: 360 },
  { locale: "en", lang: "en", colorScheme: "dark", width: 360 },
] as const;

/** Audits a page that has loaded without a failure. */
async function auditLoaded(page: Page, selector: string): Promise<void> {
  await settled(page);
  await expect(page.getByRole("alert"), page.url()).toHaveCount(0);
  await audit(page, selector);
}

for (const { locale, lang, colorScheme, width } of SETTINGS) {
  test.describe(`${locale}, ${colorScheme}, ${width} px`, () => {
    test.use({ locale, colorScheme, viewport: { width, height: 800 } });

    test("an auditor's pages pass axe and fit the screen", async ({ page, open, sample }) => {
      const pages = {
        "": ".plot",
        ledger: ".checkpoint",
        [`search?licence=${LICENCE}`]: "tbody",
        [`record/${sample.misuse}`]: ".verified",
        [`authorisation/${sample.grant}`]: ".timeline",
        reconciliation: ".totals",
        effectiveness: ".plot",
        findings: ".questions",
        "findings?state=open": ".findings",
        "inbox?bureau=2": ".findings",
        cases: ".cases",
        review: ".grants",
        [`licence/${LICENCE}`]: ".timeline",
      };
      for (const [route, selector] of Object.entries(pages)) {
        await open(route);
        await auditLoaded(page, selector);
      }

      await open(`record/${sample.misuse}`);
      await settled(page);
      await page.locator(".verified > summary").click();
      await page.locator("footer summary").click();
      await audit(page, ".steps");

      await open("record/99999999");
      await audit(page, "[role=alert]");
      await expect(page.locator("html")).toHaveAttribute("lang", lang);
      await expect(page.locator("html")).toHaveAttribute("data-theme", colorScheme);

      const receipt = await sample.ledger.run("auditor", "receipt", "get", String(sample.misuse));
      await page.goto(sample.offline);
      await choose(page, upload("a.receipt", receipt), sample.ledger.trustFile);
      await audit(page, ".certificate");
      await choose(page, upload("a.receipt", receipt.replace("index ", "index 1")), sample.ledger.trustFile);
      await audit(page, ".failed");
    });

    test("a bureau's console passes axe and fits the screen", async ({ page, open, sample }) => {
      const hefei = await sample.ledger.demo("hefei");
      const pages = {
        "": ".waits",
        inbox: ".write-actions",
        catalogue: "tbody",
        "data-set/dataset:insurance-status": ".write-actions",
        grants: "tbody",
        "held-grants": "tbody",
        [`authorisation/${sample.grant}`]: ".history",
        applications: "tbody",
        licences: "tbody",
        "licence/F-102?issuer=Hefei+Market+Regulation+Department": ".timeline",
        [`report?month=${localMonth(-1)}`]: ".questions",
        ledger: ".checkpoint",
        proposals: ".statement",
        person: "form",
      };
      for (const [route, selector] of Object.entries(pages)) {
        await open(route, hefei);
        await auditLoaded(page, selector);
      }

      await page.locator("form input").first().fill("sample:417");
      await page.keyboard.press("Enter");
      await auditLoaded(page, ".letter");

      await open("inbox", hefei);
      await page.locator('a[href^="#/application/"]').first().click();
      await auditLoaded(page, ".history");

      const bozhou = await sample.ledger.demo("bozhou");
      await open("inbox", bozhou);
      await auditLoaded(page, ".write-actions");
      await page.locator('a[href^="#/case/"]').first().click();
      await auditLoaded(page, ".cases");

      await Promise.all([hefei.stop(), bozhou.stop()]);
    });
  });
}

test("language and theme can be switched, and the choice is kept", async ({ page, open }) => {
  await open("search");
  await page.getByRole("button", { name: "Dark theme" }).click();
  await page.getByRole("button", { name: "中文" }).click();
  await expect(page).toHaveTitle("查询 · Muniment");
  await page.reload();
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("查询");
  await expect(page.locator("html")).toHaveCSS("color-scheme", "dark");
});

test("the keyboard reaches the content, and focus follows navigation", async ({ page, open }) => {
  const heading = page.getByRole("heading", { level: 1 });
  const press = async (...keys: string[]): Promise<void> => {
    for (const key of keys) await page.keyboard.press(key);
  };
  await open("");
  await expect(heading).toHaveText("Home");
  await press("Tab");
  await expect(page.getByRole("link", { name: "Skip to content" })).toBeInViewport();
  await expect(page.locator(":focus")).toHaveCSS("outline-style", "solid");
  await press("Enter");
  await expect(heading).toBeFocused();

  await page.getByRole("link", { name: "Home" }).focus();
  await press(...Array<string>(6).fill("Tab"), "Enter");
  await expect(heading).toHaveText("Ledger");
  await expect(heading).toBeFocused();

  await press("Shift+Tab", "Shift+Tab", "Enter");
  await expect(heading).toHaveText("Search");
  await expect(heading).toBeFocused();
  await press("Tab", "Tab");
  await page.keyboard.type("org:medical-insurance");
  await press("Enter");
  await expect(page.getByRole("heading", { name: "Results" })).toBeFocused();
  await expect(page.getByText("Proven complete")).toBeVisible();
  await expect(page.getByRole("button", { name: "Download as CSV" })).toBeVisible();
  await press("Tab", "Tab", "Enter");
  await expect(heading).toHaveText(/^Record \d+$/);
  await expect(heading).toBeFocused();
});
