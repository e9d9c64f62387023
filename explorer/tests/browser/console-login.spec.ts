// The console through a real login proxy and provider.

import { join } from "node:path";

import type { Page } from "@playwright/test";

import type { Case, Review } from "../../src/app/generated/json";
import { audit } from "../support/audit";
import { deploy, HAS_LOGIN, logIn } from "../support/console";
import type { Deployment } from "../support/console";
import { goTo, link } from "../support/office";
import { muniment } from "../support/programs";
import type { DevLedger } from "../support/programs";
import { button, claim, claimsAgainst, record, review, WORDS } from "../support/writes";
import { test as base, card, expect, fact } from "./fixtures";

/** Wuhu's console. Li has signed in, and is not listed yet. */
interface Office extends Deployment {
  readonly ledger: DevLedger;
  readonly subject: string;
}

const test = base.extend<{ office: Office }>({
  office: async ({ page, origins, newLedger }, use) => {
    const ledger = await newLedger();
    const deployment = await deploy(ledger, "wuhu");
    try {
      await deployment.provider.addUser("li");
      origins.add(deployment.proxy.origin).add(deployment.provider.server.origin);
      await page.goto(deployment.proxy.origin);
      await logIn(page, deployment);
      await use({ ...deployment, ledger, subject: await page.locator(".subject").innerText() });
    } finally {
      await deployment.stop();
    }
  },
});

test.skip(!HAS_LOGIN, "MUNIMENT_OAUTH2_PROXY or MUNIMENT_GLEWLWYD is not set");

async function prepareLedger(ledger: DevLedger): Promise<void> {
  const bureau_updated = { number: 3, name: "wuhu", region: "gbt2260:340200", roles: ["ROLE_SUPERVISOR"] };
  for (const context of ["hefei-admin", "bozhou-admin"]) await ledger.submit(context, { bureau_updated });
  const [provider, data_set] = ["bureau:wuhu", "dataset:w"];
  const entry = { data_set, provider, title: "W", share_class: "SHARE_CLASS_UNCONDITIONAL", version: 1 };
  await ledger.submit("wuhu", { catalogue_published: entry });
  const terms = { data_sets: [data_set], legal_basis: "Law", valid: { from_ms: 1 } };
  await ledger.submit("wuhu", {
    authorisation_granted: { grantor: provider, grantee: "bureau:hefei", ...terms },
  });
  await claim(ledger, [...Array<string>(100).fill("wuhu"), "bozhou", "bozhou"]);
}

test("staff deny 100 findings, decide a case, end a grant and export a package", async ({ page, office }) => {
  const [{ ledger, subject }, dialog] = [office, page.getByRole("dialog")];
  await prepareLedger(ledger);
  await office.list({ [subject]: ["responder", "grantor", "supervisor", "exporter"] });
  await button(page, "Try again").click();

  await test.step("deny, from the first page", async () => {
    await expect(card(page, "What waits for us")).toContainText(/Findings to answer\s*100 based on hefei/);
    await page.getByRole("link", { name: "Go to the inbox" }).click();
    await button(page, /^Reply to all 100/).click();
    await dialog.getByLabel("Deny It did not").check();
    await review(page, "We never called.");
    await expect(fact(dialog, "Covers")).toHaveText("100 findings");
    await record(page);
    await expect(card(page, "By due date")).toContainText("Nothing waits.");
    const denied = await claimsAgainst(ledger, "wuhu");
    expect(denied.map(({ reason }) => reason)).toEqual(Array(100).fill("denied"));
    const who = ["explore", "who", String(denied[0].reply?.leaf), "--settings", office.settingsFile];
    expect(await muniment(...who)).toContain(subject);
  });

  await test.step("open a case in English, and close it in Chinese", async () => {
    await page.goto(`${office.proxy.origin}/#/findings?state=open&bureau=2`);
    await button(page, /^Open one case about these 2/).click();
    await dialog.getByLabel("Answer by").fill("2099-01-15");
    await review(page, "Used without a grant.");
    await expect(fact(dialog, "Answer by")).toHaveText("2099-01-15 23:59:59 UTC+8");
    await record(page);
    await button(page, "中文").click();
    await page.getByRole("link", { name: "案件", exact: true }).click();
    await button(page, /^结案/).click();
    await dialog.getByRole("radio", { name: /^成立/ }).check();
    await review(page, "事实清楚。", WORDS.zh);
    await expect(fact(dialog, "认定结果")).toHaveText("成立");
    await record(page, WORDS.zh);
    await expect(card(page, "案件")).toContainText("已结案，认定成立");
    expect(await ledger.json<Case[]>("wuhu", "case", "list")).toMatchObject([
      {
        bureau: 2,
        leaves: (await claimsAgainst(ledger, "bozhou")).map(({ leaf }) => leaf),
        closing: { outcome: "upheld", text: "事实清楚。", only_a_claim: null },
      },
    ]);
  });

  await test.step("export the case", async () => {
    await page.getByText("证据包", { exact: true }).click();
    const [file] = await Promise.all([page.waitForEvent("download"), button(page, "下载证据包").click()]);
    await expect(card(page, "案件")).toContainText("条记录尚无时间戳");
    const path = join(ledger.dir, file.suggestedFilename());
    await file.saveAs(path);
    await muniment("verify", path, "--trust", ledger.trustFile);
  });

  await test.step("suspend a grant in Chinese, and resume and revoke it in English", async () => {
    const grants = async () => (await ledger.json<Review>("wuhu", "authorisation", "review")).grants;
    await link(page.getByRole("navigation", { name: "主导航" }), "授权").click();
    await link(page, "授权复核").click();
    await link(page, /^授权 \d+$/).click();
    await button(page, "暂停").click();
    await review(page, "等待核查。", WORDS.zh);
    await record(page, WORDS.zh);
    await expect(button(page, "恢复")).toBeVisible();
    const [{ leaf, state }] = await grants();
    expect(state).toBe("suspended");
    await button(page, "English").click();
    await button(page, "Resume").click();
    await review(page, "All is in order.");
    await record(page);
    await expect(button(page, "Suspend")).toBeVisible();
    await button(page, "Revoke").click();
    await review(page, "No longer needed.");
    await expect(dialog.getByRole("alert")).toContainText("not the number of this grant");
    await dialog.getByLabel("To confirm, type").fill(String(leaf));
    await button(dialog, "Review").click();
    await record(page);
    await expect(page.locator(".state .notice-title")).toHaveText("Revoked");
    expect(await grants()).toMatchObject([{ state: "revoked" }]);
  });

  expect(office.program.output()).toContain("revoke");
  expect(office.program.output()).not.toContain(subject);
});

test("two signed-in people act on one grant, and neither overwrites the other", async ({
  page: li,
  browser,
  office,
}) => {
  const { ledger, provider, proxy } = office;
  const alert = li.getByRole("dialog").getByRole("alert");
  const recorded = (kind: string) =>
    ledger.json<{ leaf: number }[]>("wuhu", "record", "list", "--kind", kind);

  await provider.addUser("wang");
  const wang = await browser.newPage({ locale: "en" });
  await wang.goto(proxy.origin);
  await logIn(wang, office, "wang");

  const subjects = { li: office.subject, wang: await wang.locator(".subject").innerText() };
  await office.list({ [subjects.li]: ["approver", "grantor"], [subjects.wang]: ["approver", "grantor"] });
  await ledger.run("wuhu", "catalogue", "publish", "herbs", "--title", "Herbs");

  await test.step("both review the same grant, and it is given once", async () => {
    for (const page of [li, wang]) {
      await button(page, "Try again").click();
      await goTo(page, "Catalogue");
      await link(page, "Herbs").click();
      await button(page, "Grant it").click();
      await page.getByLabel("Grantee", { exact: true }).selectOption({ label: "hefei" });
      await button(page, "Review").click();
      await expect(button(page, "Confirm and record")).toBeVisible();
    }

    await record(wang);
    await button(li, "Confirm and record").click();
    await expect(alert).toContainText(/has changed since it was shown.*came first.*Nothing was recorded/);
    await button(alert, "Reload the page").click();

    const grants = await recorded("authorisation_granted");
    expect(grants).toHaveLength(1);
    const who = await muniment("explore", "who", String(grants[0].leaf), "--settings", office.settingsFile);
    expect(who.trim()).toBe(subjects.wang);
  });

  await test.step("a stale Resume shows the colleague's suspension", async () => {
    for (const page of [li, wang]) {
      await goTo(page, "Grants");
      await link(page, "Herbs").click();
    }
    const act = async (page: Page, action: string, reason: string): Promise<void> => {
      await button(page, action).click();
      await review(page, reason);
      await record(page);
    };

    await act(li, "Suspend", "A check.");
    await expect(button(li, "Resume")).toBeVisible();
    await wang.reload();
    await act(wang, "Resume", "Checked.");
    await act(wang, "Suspend", "LEAK: do not resume");

    await button(li, "Resume").click();
    await review(li, "All is well.");
    await expect(fact(alert, "Reasons")).toHaveText("LEAK: do not resume");
    expect(await recorded("authorisation_resumed")).toHaveLength(1);
  });

  await wang.close();
});

test("the login decides who acts, and an ended session keeps the draft", async ({
  page,
  context,
  office,
}) => {
  const [{ ledger, subject, proxy }, dialog] = [office, page.getByRole("dialog")];
  await claim(ledger, ["wuhu"]);

  await test.step("an unlisted person sees only their subject, whatever header they send", async () => {
    await office.list({ colleague: ["responder"] });
    await page.setExtraHTTPHeaders({ "x-forwarded-user": "colleague" });
    await page.reload();
    await expect(page.getByRole("alert")).toContainText("not on this console’s list of staff");
    await expect(page.locator(".subject")).toHaveText(subject);
    await expect(page.locator("nav, footer, .identity")).toHaveCount(0);
    await audit(page, ".subject");
    await page.setExtraHTTPHeaders({});
  });

  await test.step("a reader has no actions", async () => {
    await office.list({ [subject]: ["reader"] });
    await button(page, "Try again").click();
    await expect(page.getByText(`Signed in as ${subject}`)).toBeVisible();
    await page.getByRole("link", { name: "Inbox", exact: true }).click();
    await expect(card(page, "Findings that await a reply")).toContainText("In the records of hefei");
    await expect(page.locator(".write-actions, .commands")).toHaveCount(0);
  });

  await test.step("the session ends between review and confirmation", async () => {
    await office.list({ [subject]: ["responder"] });
    await page.reload();
    await button(page, /^Reply: Record/).click();
    await dialog.getByLabel("Explain").check();
    await review(page, "A drill.");
    await expect(button(dialog, "Confirm and record")).toBeVisible();
    await context.clearCookies();
    await button(dialog, "Confirm and record").click();
    await expect(dialog.getByRole("alert")).toContainText(/session has ended.*Nothing was recorded/);
    const [tab] = await Promise.all([
      context.waitForEvent("page"),
      dialog.getByRole("link", { name: "Sign in again" }).click(),
    ]);
    await logIn(tab, office);
    await expect(tab.getByRole("heading", { name: "You are signed in again" })).toBeVisible();
    await tab.close();
    await record(page);
    expect(await claimsAgainst(ledger, "wuhu")).toMatchObject([{ reply: { text: "A drill." } }]);
  });

  await button(page, "Sign out").click();
  await expect(page.getByRole("heading", { name: "You are signed out" })).toBeFocused();
  expect((await page.request.post(`${proxy.origin}/api/context`)).status()).toBe(401);
});
