// Two ordinary bureaus and a supervisor work only in the browser. Their systems report the accesses.

import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";

import type { Page } from "@playwright/test";

import { audit } from "../support/audit";
import { appoint, goTo, link, stayWithinMonth } from "../support/office";
import type { DevLedger } from "../support/programs";
import { button, record, review } from "../support/writes";
import { card, downloadCsv, expect, fact, test, upload } from "./fixtures";

const TITLE = "出生医学证明 <b>=1+1</b>";
const BIRTHS = "dataset:births";

interface Exchange {
  provider: string;
  consumer: string;
  dataSet: string;
  isRefused?: boolean;
  isOneSided?: boolean;
}

/** The bureaus' gateways, and the test's own count of what they served. */
class Gateways {
  readonly exchanges: Exchange[] = [];

  constructor(private readonly ledger: DevLedger) {}

  /** Each side's command finds the grant by itself. */
  async report(exchange: Exchange, times = 1): Promise<void> {
    const { provider, consumer, dataSet, isRefused, isOneSided } = exchange;

    for (let time = 0; time < times; time++) {
      const id = `exchange-${this.exchanges.push(exchange)}`;
      const access = [
        "--provider",
        provider,
        "--consumer",
        consumer,
        "--data-set",
        dataSet,
        "--exchange",
        id,
      ];
      const details = [
        "--purpose",
        "入学",
        "--item",
        "dob",
        "--rows",
        "1",
        "--outcome",
        isRefused ? "refused" : "succeeded",
      ];

      for (const side of isOneSided ? [provider] : [provider, consumer])
        await this.ledger.run(side, "access", "record", ...access, ...details, "--as-typed");
    }
  }

  served(selected: Partial<Exchange>): string {
    const matches = (exchange: Exchange) =>
      Object.entries(selected).every(([key, value]) => exchange[key] === value);
    return String(this.exchanges.filter((exchange) => matches(exchange) && !exchange.isRefused).length);
  }
}

async function reviewAndRecord(page: Page): Promise<void> {
  await button(page.getByRole("dialog"), "Review").click();
  await record(page);
}

async function publish(page: Page, title: string, code: string): Promise<void> {
  const dialog = page.getByRole("dialog");

  await goTo(page, "Catalogue");
  await button(page, "Publish a data set").click();
  await dialog.getByLabel("Title").fill(title);
  await dialog.getByLabel("Code").fill(code);
  await dialog.getByLabel("Items").fill("dob=出生日期\n\n place ＝ 出生地点 ");
  await button(dialog, "Review").click();
}

async function apply(page: Page, purpose: string): Promise<void> {
  const dialog = page.getByRole("dialog");

  await goTo(page, "Catalogue");
  await page.getByLabel("Words in the title").fill("医学");
  await button(page, "Search").click();
  await link(page, TITLE).click();
  await button(page, "Apply for it").click();
  await dialog.getByLabel("Only these").check();
  await dialog.getByLabel("出生日期").check();
  await dialog.getByLabel("Purposes").fill(purpose);
  await dialog.getByLabel("Last day").fill("2098-12-31");
  await reviewAndRecord(page);
}

test("three bureaus go from publishing to a closed case, and every figure is right", async ({
  page,
  open,
  newLedger,
}) => {
  await stayWithinMonth();
  const ledger = await newLedger();
  await appoint(ledger, 3, ["hefei", "bozhou"]);

  const [hefei, bozhou, wuhu] = await Promise.all(
    ["hefei", "bozhou", "wuhu"].map((code) => ledger.demo(code)),
  );
  const gateways = new Gateways(ledger);
  const dialog = page.getByRole("dialog");
  const waits = card(page, "What waits for us").locator("li b");
  const inbox = card(page, "By due date");
  const state = card(page, "Present state");
  const births = { provider: "hefei", consumer: "bozhou", dataSet: BIRTHS };

  await test.step("Hefei publishes, and Bozhou applies twice", async () => {
    await open("", hefei);
    await expect(card(page, "What waits for us")).toContainText("Nothing waits");
    await publish(page, TITLE, "births");
    await expect(fact(dialog, "Items").first()).toHaveText("出生日期 (dob), 出生地点 (place)");
    await audit(page, "dialog");
    await record(page);

    await open("", bozhou);
    await apply(page, "入学");
    await apply(page, "广告");
  });

  await test.step("Hefei approves one with a quota, and refuses the other", async () => {
    await open("", hefei);
    await expect(waits).toHaveText(["2 applications to decide"]);
    await link(page, "Go to the inbox").click();

    const [{ due_day }] = await ledger.json<{ due_day: string }[]>("hefei", "waiting");
    await expect(inbox.locator("tbody td:first-child").first()).toHaveText(due_day);
    await inbox.getByRole("row", { name: "入学" }).getByRole("link").click();
    await button(page, "Approve").click();
    await dialog.getByLabel("Quota").fill("１,000");
    await audit(page, "dialog form");
    await reviewAndRecord(page);
    await expect(state.locator(".state")).toContainText("Approved");

    await goTo(page, "Inbox");
    await link(inbox, `Application: ${TITLE}`).click();
    await button(page, "Refuse").click();
    await review(page, "Not a public task.");
    await record(page);

    await open("", bozhou);
    await goTo(page, "Grants", "Applications");
    await expect(card(page, "Our applications").locator(".status")).toHaveText(["Refused", "Approved"]);
  });

  await test.step("Bozhou grants data of its own, and both are used", async () => {
    await publish(page, "Herbs", "ｈｅｒｂｓ");
    await record(page);
    await link(page, "Herbs").click();
    await button(page, "Grant it").click();
    await dialog.getByLabel("Grantee", { exact: true }).selectOption({ label: "hefei" });
    await button(dialog, "Review").click();
    await expect(fact(dialog, "Purposes")).toHaveText("Any purpose");
    await record(page);

    await gateways.report(births, 3);
    await gateways.report({ ...births, isOneSided: true });
    await gateways.report({ ...births, isRefused: true });
    await gateways.report({ provider: "bozhou", consumer: "hefei", dataSet: "dataset:herbs" }, 2);
  });

  await test.step("Hefei amends and suspends, and its page shows the present terms", async () => {
    await open("", hefei);
    await goTo(page, "Grants");
    await link(page, TITLE).click();
    await button(page, "Amend").click();
    await expect(dialog.getByLabel("Quota")).toHaveValue("1000");
    await dialog.getByLabel("出生地点").check();
    await review(page, "The place is needed too.");
    await record(page);

    await button(page, "Suspend").click();
    await review(page, "Under review.");
    await record(page);

    await expect(state.locator(".state")).toHaveText(/^SuspendedSuspended by hefei.*Under review/);
    await expect(fact(state, "Items")).toHaveText("出生日期, 出生地点");
    await expect(fact(state, "Quota")).toHaveText("1,000 rows in all");
    await expect(fact(state, "Period")).toContainText("to 2098-12-31");
    await expect(state.locator(".good")).toHaveCount(0);
    await expect(card(page, "History").locator("li b")).toHaveText(["Suspended", "Amended", "Granted"]);

    await goTo(page, "Grants", "Access review");
    await expect(fact(page.getByRole("row", { name: TITLE }), "Valid")).toContainText("to 2098-12-31");
  });

  await test.step("Bozhou uses it all the same, which is no misuse yet", async () => {
    await gateways.report(births);

    await open("", bozhou);
    await expect(waits).toHaveText(["Findings to answer", "1 grant to us, new or changed"]);
    await expect(page.locator(".state")).toContainText(
      /No misuse by us.*1 of the month’s uses is in question/,
    );
  });

  await test.step("Wuhu opens a case, Bozhou answers, and Wuhu upholds it", async () => {
    await open("", wuhu);
    await goTo(page, "Inbox", "Open findings");
    await button(page, /^Open a case/).click();
    await dialog.getByLabel("Answer by").fill("2099-01-15");
    await review(page, "Used while suspended.");
    await record(page);

    await open("", bozhou);
    await expect(waits.first()).toHaveText("1 case to answer");
    await goTo(page, "Inbox");
    await expect(inbox.locator("tbody td:first-child").first()).toHaveText("2099-01-15");
    await link(inbox, /^Case to answer/).click();
    await expect(card(page, "Records")).toContainText(`bozhou accessed ${TITLE} of hefei`);
    await button(page, /^Answer the case/).click();
    await dialog.getByLabel("Explain").check();
    await review(page, "Our cache was stale.");
    await record(page);

    await open("", wuhu);
    await expect(waits).toHaveText(["1 case to decide"]);
    await goTo(page, "Inbox");
    await link(inbox, /^Case to decide/).click();
    await button(page, /^Close the case/).click();
    await dialog.getByRole("radio", { name: /^Upheld/ }).check();
    await review(page, "The suspension was recorded.");
    await record(page);
    await expect(state).toContainText("Closed as upheld");
  });

  await test.step("each bureau's Home and report have the test's own count", async () => {
    const fromHefei = gateways.served({ provider: "hefei" });
    const fromBozhou = gateways.served({ provider: "bozhou" });
    expect([fromHefei, fromBozhou]).toEqual(["5", "2"]);

    for (const [bureau, figures, verdict, ofOurData] of [
      [hefei, [fromHefei, fromBozhou, "0"], "No misuse by us", /1 misuse is established.Open: 0/],
      [bozhou, [fromBozhou, fromHefei, "0"], "1 misuse by us", "No misuse is"],
      [wuhu, ["0", "0", "0", gateways.served({})], "No misuse by us", "No misuse is"],
    ] as const) {
      await open("", bureau);
      await expect(page.locator(".figure b")).toHaveText(figures);
      await expect(page.locator(".state")).toHaveText(new RegExp(`^${verdict} established for \\w+ \\d+$`));
      await expect(page.locator(".bars li")).toHaveText([
        `hefei → bozhou${fromHefei}`,
        `bozhou → hefei${fromBozhou}`,
      ]);
      await expect(page.getByRole("img", { name: `per day: ${gateways.served({})} from` })).toBeVisible();

      await link(page, "See the report").click();
      await expect(card(page, "Exchanges of data").locator(".figure b")).toHaveText(figures);
      await expect(page.getByRole("group", { name: "Uses of our data" })).toContainText(ofOurData);
      await expect(page.getByRole("button", { name: /^(Matched 7|Pending 1)$/ })).toHaveCount(2);

      const { rows } = await downloadCsv(page, "Download who shared what as CSV");
      expect(rows).toMatchObject([
        { Provider: "hefei", Title: TITLE, Served: fromHefei, "Refused or failed": "1" },
        { Provider: "bozhou", Title: "Herbs", Served: fromBozhou, "Refused or failed": "0" },
      ]);
    }
  });
});

test("a refused form keeps its values, and undoes no colleague's change", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger();
  const dialog = page.getByRole("dialog");
  const alert = dialog.getByRole("alert");
  await ledger.run("hefei", "catalogue", "publish", "births", "--title", "Births");
  await ledger.run("hefei", "authorisation", "grant", "--to", "bozhou", "--data-set", "births");
  await open("", await ledger.demo("hefei"));

  await publish(page, TITLE, "births");
  await expect(alert).toContainText(/already has this code.*Nothing was recorded/);
  await expect(dialog.getByLabel("Title")).toHaveValue(TITLE);
  await button(dialog, "Cancel").click();

  await goTo(page, "Grants");
  await link(page, "Births").click();
  await button(page, "Amend").click();
  await dialog.getByLabel("Quota").fill("0");
  await review(page, "A limit.");
  await expect(alert).toContainText("The quota is no number above 0");

  await dialog.getByLabel("Quota").fill("50");
  await dialog.getByLabel("Last day").pressSequentially("12");
  await button(dialog, "Review").click();
  await expect(dialog.getByLabel("Last day")).toBeFocused();
  await page.keyboard.press("Escape");

  await button(page, "Amend").click();
  await ledger.run(
    "hefei",
    "authorisation",
    "amend",
    "--to",
    "bozhou",
    "--data-set",
    "births",
    "--purpose",
    "aid",
  );
  await button(dialog, "Review").click();
  await expect(alert).toContainText(/has changed since it was shown.*Nothing was recorded/);
  await button(dialog, "Reload the page").click();
  await expect(fact(page, "Purposes")).toHaveText(["aid"]);

  await button(page, "Amend").click();
  await expect(dialog.getByLabel("Reasons")).toHaveValue("A limit.");
  await reviewAndRecord(page);
  await expect(fact(page, "Quota")).toHaveText("50 rows in all");
  await expect(fact(page, "Purposes")).toHaveText("aid");
});

test("an objection is answered, a recall confirmed, and an entry updated and withdrawn", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger();
  const dialog = page.getByRole("dialog");
  const grant = ["--to", "bozhou", "--data-set", "births"];
  await ledger.run("hefei", "catalogue", "publish", "births", "--title", TITLE, "--item", "dob=出生日期");
  await ledger.run("hefei", "authorisation", "grant", ...grant);
  await ledger.run("hefei", "recall", "issue", ...grant, "--due", "2099-06-30", "--reason", "Ended");
  await ledger.run("bozhou", "objection", "raise", "--data-set", "births", "--ground", "May is missing");

  await open("inbox", await ledger.demo("bozhou"));
  await button(page, /^Confirm destruction/).click();
  const [salt] = await Promise.all([
    page.waitForEvent("download"),
    dialog.getByLabel("Destruction certificate").setInputFiles(upload("done.txt", "All gone")),
  ]);
  await expect(dialog).toContainText("done.txt.salt was downloaded");
  await reviewAndRecord(page);

  const digest = createHash("sha256")
    .update(await readFile(await salt.path()))
    .update("All gone")
    .digest("base64");
  expect(await ledger.json("hefei", "query", "--kind", "data_destroyed")).toMatchObject([
    { record: { data_destroyed: { certificate_digest: digest } } },
  ]);

  await apply(page, "入学");
  await link(card(page, "Applications that await a decision"), TITLE).click();
  await button(page, "Withdraw the application").click();
  await reviewAndRecord(page);
  await expect(page.locator(".state")).toContainText("Withdrawn by bozhou");

  await open("inbox", await ledger.demo("hefei"));
  await button(page, /^Answer: /).click();
  await dialog.getByRole("radio", { name: /^Upheld/ }).check();
  await review(page, "May is loaded now.");
  await record(page);
  await expect(card(page, "By due date")).toContainText("Nothing waits");

  await goTo(page, "Catalogue");
  await link(page, TITLE).click();
  await button(page, "Update the entry").click();
  await dialog.getByLabel("Title").fill("Births");
  await reviewAndRecord(page);
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("Births");
  await expect(fact(page, "Items")).toHaveText("出生日期 (dob)");

  await button(page, "Withdraw it").click();
  await review(page, "Replaced.");
  await expect(dialog).toContainText("Every further use is flagged, even under the grants");
  await record(page);
  await expect(page.locator(".state")).toHaveText("Withdrawn from the catalogue");

  await link(card(page, "Grants"), "Births").click();
  await expect(page.locator(".state.bad")).toContainText("Births is no longer shared");
});
