// Pages show just the actions that the console offers, and forms do what they say.

import type { Locator, Page } from "@playwright/test";

import { appoint, settled } from "../support/office";
import type { DevLedger } from "../support/programs";
import { serveStaff } from "../support/staff";
import type { StaffConsole } from "../support/staff";
import { button, record, review } from "../support/writes";
import { test as base, expect as strictly, fact } from "./fixtures";

const expect = strictly.configure({ soft: true });

const ROLES = '["responder", "grantor", "applicant", "approver"]';
const NUMBER = "11010519491231002X";
const PARTIES = [
  { code: "org:county-*", label: "Counties" },
  { code: "org:health", label: "Health" },
  { code: "org:police", label: "Police" },
];

/** Hefei has two departments and a prefix. The health department has published a data set. */
const test = base.extend<{ ledger: DevLedger; hefei: StaffConsole }>({
  ledger: async ({ newLedger }, use) => {
    test.slow();
    const ledger = await newLedger();
    for (const voter of ["hefei-admin", "bozhou-admin"]) {
      await ledger.submit(voter, { vocabulary_adopted: { name: "parties/1", version: 1, words: PARTIES } });
    }
    await run(ledger, "hefei", "catalogue publish births --title Births --provider org:health");
    await use(ledger);
  },

  hefei: async ({ ledger, origins }, use) => {
    const scoped = (scope: string): string => `{ roles = ${ROLES}, acts_for = ["${scope}"] }`;
    const hefei = await serveStaff(ledger, "hefei", {
      bureau: ROLES,
      reader: '["reader"]',
      health: scoped("org:health"),
      police: scoped("org:police"),
      county: scoped("org:county-*"),
    });
    origins.add(hefei.origin);
    await use(hefei);
    await hefei.stop();
  },
});

/** Runs a command that writes, and returns its leaf. */
async function run(ledger: DevLedger, context: string, command: string): Promise<number> {
  return (await ledger.json<{ leaf: number }>(context, ...command.split(" "))).leaf;
}

/** Bozhou reports that it has served a request of the health department, which cites no grant. */
function claim(ledger: DevLedger, exchange: string, outcome = "OUTCOME_SUCCEEDED"): Promise<number> {
  const parties = { side: "SIDE_PROVIDER", provider: "bureau:bozhou", consumer: "org:health" };
  return ledger.submit("bozhou", {
    access_executed: { ...parties, exchange, outcome, data_set: "dataset:a" },
  });
}

async function decide(ledger: DevLedger, leaf: number, against: string, outcome: string): Promise<number> {
  const terms = `--against ${against} --type outside-grant --answer-by 2099-01-01 --ground Why`;
  const opened = await run(ledger, "wuhu", `case open ${leaf} ${terms}`);
  await run(ledger, "wuhu", `case close ${opened} --outcome ${outcome} --text Heard`);
  return opened;
}

function actions(page: Page): Locator {
  return page.locator('main button[aria-haspopup="dialog"]');
}

test("each page shows just the actions that the console offers", async ({ page, ledger, hefei }) => {
  await appoint(ledger, 3, ["hefei", "bozhou"]);
  const applying = "application submit --data-set births --purpose care --applicant org:police";
  const application = await run(ledger, "hefei", applying);
  const grant = await run(ledger, "hefei", "authorisation grant --data-set births --to org:police");
  const [open, dismissed] = [await claim(ledger, "a"), await claim(ledger, "b")];
  const closed = await decide(ledger, dismissed, "hefei", "dismissed");
  await ledger.submit("hefei", {
    annotated: { target: { index: dismissed }, note: "muniment/v1/reply deny outside-grant: No" },
  });

  const offered: unknown[] = [];
  await page.route("**/api/offers", async (route) => {
    const response = await route.fetch();
    offered.push(...((await response.json()) as unknown[]).filter(Boolean));
    await route.fulfill({ response });
  });

  const providing = ["Grant it", "Update the entry", "Withdraw it"];
  const rows: [route: string, person: string, labels: string[]][] = [
    ["catalogue", "county", ["Publish a data set"]],
    ["catalogue", "reader", []],
    ["data-set/dataset:births", "health", providing],
    ["data-set/dataset:births", "police", ["Apply for it"]],
    ["data-set/dataset:births", "bureau", ["Apply for it", ...providing]],
    [`application/${application}`, "health", ["Approve", "Refuse"]],
    [`application/${application}`, "police", ["Withdraw the application"]],
    [`authorisation/${grant}`, "health", ["Amend", "Suspend", "Revoke"]],
    [`authorisation/${grant}`, "police", []],
    [`record/${open}`, "health", ["Reply"]],
    [`record/${dismissed}`, "health", []],
    [`case/${closed}`, "bureau", []],
  ];
  for (const [route, person, labels] of rows) {
    offered.length = 0;
    await hefei.open(page, person, route);
    await settled(page);

    await expect(actions(page), `${route} as ${person}`).toHaveText(labels);
    expect(offered, `${route} as ${person}`).toHaveLength(labels.length);
  }

  await hefei.open(page, "county", `authorisation/${grant}`);
  await expect(page.getByRole("main")).toContainText("Your department is no party to this grant");

  await page.route("**/api/offers", (route) => route.abort(), { times: 1 });
  await hefei.open(page, "police", "data-set/dataset:births");
  await button(page, /could not be loaded/).click();
  await expect(actions(page)).toHaveText(["Apply for it"]);
});

test("a clerk whose scope is a prefix names the acting party", async ({ page, hefei }) => {
  const dialog = page.getByRole("dialog");
  await hefei.open(page, "county", "data-set/dataset:births");
  await button(page, "Apply for it").click();
  await dialog.getByLabel("Purposes").fill("医保核查，低保审核");
  await button(dialog, "Review").click();
  await strictly(dialog.getByRole("alert")).toContainText("The full name is missing");

  await dialog.getByLabel("Full name").fill("org:county-feixi");
  await button(dialog, "Review").click();
  await expect(fact(dialog, "Applicant").first()).toContainText("org:county-feixi");
  await expect(fact(dialog, "Purposes").first()).toHaveText("低保审核, 医保核查");
  await record(page);
});

test("an empty day means what its hint says", async ({ page, ledger, hefei }) => {
  const dialog = page.getByRole("dialog");
  const applying = "application submit --data-set births --purpose care --from 2098-01-01";
  const application = await run(ledger, "bozhou", applying);

  await hefei.open(page, "health", `application/${application}`);
  await button(page, "Approve").click();
  await dialog.getByLabel("First day").clear();
  await button(dialog, "Review").click();
  await expect(dialog).not.toContainText("starts in the past");
  await record(page);
  await page.getByRole("link", { name: /grant/ }).first().click();
  await strictly(page.locator(".state .notice-title")).toHaveText("In force");

  await button(page, "Amend").click();
  await dialog.getByLabel("Applies from").fill("2097-12-01");
  await dialog.getByLabel("Purposes").fill("aid");
  await review(page, "Later.");
  await expect(dialog).toContainText("No other amendment can apply before this one");
  await record(page);

  await button(page, "Amend").click();
  await expect(dialog).toContainText("An amendment is scheduled for 2097-12-01");
  await dialog.getByLabel("Purposes").fill("study");
  await review(page, "Then.");
  await record(page);
});

test("no form puts a person's number into the address", async ({ page, hefei }) => {
  const forms: [route: string, field: string, others?: Record<string, string>][] = [
    ["licences", "Licence number", { Issuer: "hefei" }],
    ["licences", "Issuer", { "Licence number": "F-1" }],
    ["catalogue", "input[name=text]"],
    ["search", "input[name=consumer]"],
    ["ledger", ".go-to input"],
  ];

  for (const [route, field, others = {}] of forms) {
    await hefei.open(page, "reader", route);
    for (const [label, value] of Object.entries(others)) await page.getByLabel(label).fill(value);

    // A record's number has digits only, as most ID numbers do.
    const typed = route === "ledger" ? "340111199001011230" : NUMBER;
    const input = field.includes("input") ? page.locator(field) : page.getByLabel(field);
    await input.fill(typed);
    await input.press("Enter");

    if (route !== "ledger") await expect(page.getByRole("alert")).toContainText("looks like a person’s ID");
    await settled(page);
    expect(page.url() + (await page.title()), field).not.toContain(typed);
  }

  await hefei.open(page, "reader", "licences");
  await page.getByLabel("Licence number").fill("JY13401040012345");
  await page.getByLabel("Issuer").fill("hefei");
  await button(page, "Check").click();
  await expect(page).toHaveTitle(/Licence JY13401040012345/);
});

test("pages say when a decision takes effect, what a proposal changes, and what is in question", async ({
  page,
  ledger,
  hefei,
}) => {
  const main = page.getByRole("main");

  const digest = Buffer.alloc(32, 1).toString("base64");
  const terms = { type: "trade", holder_tag: digest, digest, valid: { from_ms: 1 } };
  await ledger.submit("hefei", {
    licence_issued: { licence: "licence:R-1", issuer: "bureau:hefei", ...terms },
  });
  await run(ledger, "hefei", "licence revoke R-1 --at 2098-02-01");
  await hefei.open(page, "reader", "licences");
  await expect(page.getByRole("row", { name: "revoked" })).toContainText("2098-02-01");

  const words = [
    PARTIES[0],
    { code: "org:health", label: "Public Health" },
    { code: "org:tax", label: "Tax" },
  ];
  await ledger.submit("hefei-admin", { vocabulary_adopted: { name: "parties/1", version: 2, words } });
  const calendar_adopted = { version: 1, year: 2098, days_off: [1, 4] };
  await ledger.submit("hefei-admin", { calendar_adopted });
  await hefei.open(page, "reader", "proposals");
  await expect(fact(page, "Adds")).toHaveText("Tax (org:tax)");
  await expect(fact(page, "Removes")).toHaveText("Police (org:police)");
  await expect(fact(page, "Changes the title of")).toHaveText("Public Health (org:health)");
  await expect(fact(page, "Days off from Monday to Friday")).toHaveText("2098-01-01");
  await expect(main).not.toContainText("a record of the kind");

  await claim(ledger, "a");
  await claim(ledger, "b", "OUTCOME_REFUSED");
  await hefei.open(page, "reader", "");
  await expect(page.locator(".state")).toContainText(
    "1 of the month’s uses is in question. 1 of the month’s refused requests is in question.",
  );
});
