// Each bureau follows every link of its console. None may be refused, or show what that bureau may not read.

import type { Page } from "@playwright/test";

import type { Case } from "../../src/app/generated/json";
import { appoint, settled, stayWithinMonth } from "../support/office";
import { DevLedger } from "../support/programs";
import { expect, test } from "./fixtures";

/** It is in every text that only Hefei, Bozhou and the supervisor may read. */
const SECRET = "secret";
const EVERYONES = [
  "",
  "inbox",
  "findings",
  "cases",
  "catalogue",
  "data-set",
  "grants",
  "held-grants",
  "applications",
  "review",
  "licences",
  "person",
  "report",
  "effectiveness",
  "reconciliation",
  "ledger",
  "search",
  "proposals",
  "record",
];
const PARTIES = ["application", "authorisation", "licence"];

interface Story {
  ledger: DevLedger;
  /** The pages of Hefei's and Bozhou's things, as a link in a mail would give them. */
  routes: string[];
}

async function tell(ledger: DevLedger): Promise<Story> {
  const leafOf = async (context: string, ...args: string[]) =>
    (await ledger.json<{ leaf: number }>(context, ...args)).leaf;
  await appoint(ledger, 3, ["hefei", "bozhou", "wuhu"]);

  await ledger.run("hefei", "catalogue", "publish", "births", "--title", "Births");
  const application = await leafOf(
    "bozhou",
    "application",
    "submit",
    "--data-set",
    "births",
    "--purpose",
    `${SECRET}-aid`,
  );
  const grant = await leafOf("hefei", "application", "approve", String(application));
  await ledger.run("bozhou", "application", "submit", "--data-set", "births", "--purpose", `${SECRET}-more`);
  await ledger.run("bozhou", "objection", "raise", "--data-set", "births", "--ground", SECRET);
  await ledger.run("hefei", "recall", "issue", String(grant), "--due", "2099-01-01", "--reason", SECRET);

  // Hefei also has a grant to the supervisor, which Bozhou cites by mistake. Its last report cites nothing that exists.
  const foreign = await leafOf("hefei", "authorisation", "grant", "--to", "wuhu", "--data-set", "births");
  const access = {
    provider: "bureau:hefei",
    consumer: "bureau:bozhou",
    data_set: "dataset:births",
    purpose: `${SECRET}-ads`,
  };
  const report = (context: string, side: string, exchange: string, index: number) =>
    ledger.submit(context, {
      access_executed: { ...access, side, exchange: `${SECRET}-${exchange}`, authorisation: { index } },
    });
  const misuse = await report("hefei", "SIDE_PROVIDER", "a", grant);
  await report("bozhou", "SIDE_CONSUMER", "a", grant);
  await report("bozhou", "SIDE_CONSUMER", "b", foreign);
  await report("bozhou", "SIDE_CONSUMER", "c", 99_999);

  const licence = { licence: "licence:F-17", issuer: "bureau:hefei" };
  const digest = Buffer.alloc(32, 1).toString("base64");
  await ledger.submit("hefei", {
    licence_issued: { ...licence, type: SECRET, holder_tag: digest, digest, valid: { from_ms: 1 } },
  });
  await ledger.submit("bozhou", {
    licence_used: { ...licence, relying: "bureau:bozhou", mode: "LICENCE_USE_SHOWN", matter: SECRET },
  });

  const terms = [
    "--against",
    "bozhou",
    "--type",
    "outside-grant",
    "--answer-by",
    "2100-01-01",
    "--ground",
    SECRET,
  ];
  const opened = await ledger.json<Case>("wuhu", "case", "open", String(misuse), ...terms);

  const routes = [
    `application/${application}`,
    `authorisation/${grant}`,
    `case/${opened.leaf}`,
    `record/${misuse}`,
    "licence/F-17?issuer=hefei",
    "licence/licence%3AF-17",
    "search?data_set=dataset:births",
    "inbox?bureau=2",
  ];
  return { ledger, routes };
}

/** Links that differ only in a month or a period lead to the same kind of page. */
function kindOf(route: string): string {
  return route.replace(/(month|since|until)=[^&]*/g, "$1");
}

async function linksOn(page: Page): Promise<string[]> {
  const hrefs = await page
    .locator('a[href^="#/"]')
    .evaluateAll((links) => links.map((each) => each.getAttribute("href") ?? ""));
  return hrefs.map((href) => href.slice("#/".length));
}

let story: Story;

test.beforeAll(async () => {
  await stayWithinMonth();
  story = await tell(await DevLedger.start("--nodes", "4"));
});

test.afterAll(() => story.ledger.stop());

for (const [role, code, expected] of [
  ["provider", "hefei", PARTIES],
  ["consumer", "bozhou", [...PARTIES, "case"]],
  ["supervisor", "wuhu", [...PARTIES, "case"]],
  ["uninvolved bureau", "anqing", []],
] as const) {
  test(`the ${role} can follow every link`, async ({ page, open }) => {
    test.setTimeout(600_000);
    const bureau = await story.ledger.demo(code);

    const received: string[] = [];
    await page.route("**/api/*", async (route) => {
      const response = await route.fetch();
      received.push(await response.text());
      await route.fulfill({ response }).catch(() => undefined);
    });

    const visit = async (route: string): Promise<void> => {
      await open("no-page", bureau);
      await expect(page.getByRole("heading", { level: 1 })).toHaveText("No such page");

      await open(route, bureau);
      await expect(page.getByRole("heading", { level: 1 }), route).not.toHaveText("No such page");
      await settled(page);
      expect(await page.getByRole("alert").allInnerTexts(), route).toEqual([]);
      expect(await page.getByRole("main").innerText(), route).not.toContain("could not be loaded");
    };

    const found = new Map([["", ""]]);
    for (const route of found.values()) {
      await visit(route);
      for (const next of await linksOn(page)) if (!found.has(kindOf(next))) found.set(kindOf(next), next);
    }
    for (const route of story.routes) await visit(route);

    const pages = new Set([...found.keys()].map((route) => route.split(/[/?]/)[0]));
    expect([...pages]).toEqual(expect.arrayContaining([...EVERYONES, ...expected]));
    expect(received.some((body) => body.includes(SECRET))).toBe(expected.length > 0);
    await page.unrouteAll({ behavior: "ignoreErrors" });
  });
}
