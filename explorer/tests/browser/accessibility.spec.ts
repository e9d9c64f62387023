import { audit } from "../support/audit";
import { choose, expect, LICENCE, test, upload } from "./fixtures";

const SETTINGS = [
  { locale: "en", lang: "en", colorScheme: "light", width: 1280 },
  { locale: "zh-CN", lang: "zh-Hans", colorScheme: "dark", width: 360 },
  { locale: "en", lang: "en", colorScheme: "dark", width: 360 },
] as const;

for (const { locale, lang, colorScheme, width } of SETTINGS) {
  test.describe(`${locale}, ${colorScheme}, ${width} px`, () => {
    test.use({ locale, colorScheme, viewport: { width, height: 800 } });

    test("every page passes axe and fits the screen", async ({ page, open, sample }) => {
      const pages = {
        "": ".plot",
        [`search?licence=${LICENCE}`]: "tbody",
        [`record/${sample.misuse}`]: ".steps",
        [`authorisation/${sample.grant}`]: ".timeline",
        reconciliation: ".totals",
        effectiveness: ".plot",
        findings: ".questions",
        "inbox?bureau=2": ".findings",
        cases: ".cases",
        review: ".grants",
        [`licence/${LICENCE}`]: ".timeline",
        "record/99999999": "[role=alert]",
      };
      for (const [route, selector] of Object.entries(pages)) {
        await open(route);
        await audit(page, selector);
      }
      await expect(page.locator("html")).toHaveAttribute("lang", lang);
      await expect(page.locator("html")).toHaveAttribute("data-theme", colorScheme);

      const receipt = await sample.ledger.run("auditor", "receipt", "get", String(sample.misuse));
      await page.goto(sample.offline);
      await choose(page, upload("a.receipt", receipt), sample.ledger.trustFile);
      await audit(page, ".certificate");
      await choose(page, upload("a.receipt", receipt.replace("index ", "index 1")), sample.ledger.trustFile);
      await audit(page, ".failed");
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
  await expect(heading).toHaveText("Overview");
  await press("Tab");
  await expect(page.getByRole("link", { name: "Skip to content" })).toBeInViewport();
  await expect(page.locator(":focus")).toHaveCSS("outline-style", "solid");
  await press("Enter");
  await expect(heading).toBeFocused();

  await page.getByRole("link", { name: "Overview" }).focus();
  await press("Tab", "Tab", "Tab", "Tab", "Enter");
  await expect(heading).toHaveText("Search");
  await expect(heading).toBeFocused();
  await press("Tab", "Tab");
  await page.keyboard.type("org:medical-insurance");
  await press("Enter");
  await expect(page.getByRole("heading", { name: "Results" })).toBeFocused();
  await expect(page.getByText("Proven complete")).toBeVisible();
  await expect(page.getByRole("button", { name: "Download as CSV" })).toBeVisible();
  await press("Tab", "Tab", "Tab", "Enter");
  await expect(heading).toHaveText(/^Record \d+$/);
  await expect(heading).toBeFocused();
});
