// Writes that wait for a second person, behind the real login proxy, while requests and responses get lost.

import type { Locator, Page } from "@playwright/test";

import type { Grants, Pending } from "../../src/app/generated/json";
import { audit } from "../support/audit";
import { deploy, HAS_LOGIN, logIn } from "../support/console";
import type { Deployment } from "../support/console";
import { goTo, link } from "../support/office";
import type { DevLedger } from "../support/programs";
import { button, review } from "../support/writes";
import { test as base, card, expect, fact } from "./fixtures";

const DATA_SET = "dataset:herbs";
const CLINIC = "org:hefei-clinic";
const WAITING = "Waiting for a second person";

interface Approver {
  readonly page: Page;
  readonly dialog: Locator;
  readonly subject: string;
}

/** Hefei's console requires two approvers. Li prepares, Wang confirms, and Zhao gets in between. */
interface Office extends Deployment {
  readonly ledger: DevLedger;
  readonly li: Approver;
  readonly wang: Approver;
  readonly zhao: Approver;
}

const test = base.extend<{ office: Office }>({
  office: async ({ page, browser, origins, newLedger }, use) => {
    const ledger = await newLedger("--nodes", "1");
    await ledger.run("hefei-admin", "party", "add", "hefei", CLINIC);
    const items = ["--item", "name=Herb name", "--item", "origin=Place of origin"];
    await ledger.run("hefei", "catalogue", "publish", "herbs", "--title", "Herbs", ...items);

    const deployment = await deploy(ledger, "hefei");
    const others = await Promise.all([browser.newPage(), browser.newPage()]);
    const signIn = async (page: Page, user: string): Promise<Approver> => {
      await deployment.provider.addUser(user);
      await page.goto(deployment.proxy.origin);
      await logIn(page, deployment, user);
      return { page, dialog: page.getByRole("dialog"), subject: await page.locator(".subject").innerText() };
    };

    try {
      origins.add(deployment.proxy.origin).add(deployment.provider.server.origin);
      const li = await signIn(page, "li");
      const wang = await signIn(others[0], "wang");
      const zhao = await signIn(others[1], "zhao");

      const staff = Object.fromEntries([li, wang, zhao].map(({ subject }) => [subject, ["approver"]]));
      await deployment.list(staff, ['second_person = "all"']);
      for (const { page } of [li, wang]) {
        await button(page, "Try again").click();
        await expect(card(page, "What waits for us")).toBeVisible();
      }
      await use({ ...deployment, ledger, li, wang, zhao });
    } finally {
      await Promise.all(others.map((other) => other.close()));
      await deployment.stop();
    }
  },
});

test.use({ actionTimeout: 120_000 });
test.skip(!HAS_LOGIN, "MUNIMENT_OAUTH2_PROXY or MUNIMENT_GLEWLWYD is not set");

/** Calls the console as a person's page would. */
function call<T>({ page }: Approver, route: string, request: object = {}): Promise<T> {
  const send = async ([route, body]: string[]): Promise<T> => {
    const headers = { "x-muniment-console": "1" };
    const response = await fetch(`/api/${route}`, { method: "POST", headers, body });
    if (!response.ok) throw new Error(await response.text());
    return response.json();
  };
  return page.evaluate(send, [route, JSON.stringify(request)]);
}

async function write(person: Approver, route: string, request: object): Promise<void> {
  const { id } = await call<{ id: string }>(person, `prepare/${route}`, request);
  await call(person, "confirm", { id });
}

/** Opens a page, or loads it again. */
async function visit({ page }: Approver, route: string): Promise<void> {
  await page.evaluate((hash) => {
    if (location.hash === hash) dispatchEvent(new HashChangeEvent("hashchange"));
    else location.hash = hash;
  }, `#/${route}`);
}

async function fillInGrant(person: Approver, purpose: string): Promise<void> {
  await visit(person, `data-set/${DATA_SET}`);
  await button(person.page, "Grant it").click();
  await person.dialog.getByLabel("Grantee", { exact: true }).selectOption(CLINIC);
  await person.dialog.getByLabel("Purposes").fill(purpose);
}

async function makeGrantWait(person: Approver, purpose: string): Promise<void> {
  const { last_leaf } = await call<{ last_leaf: number }>(person, "data-set", { data_set: DATA_SET });
  const terms = { purposes: [purpose] };
  await write(person, "grant", { data_set: DATA_SET, seen: last_leaf, grantee: CLINIC, terms });
}

function press({ dialog }: Approver, name: string | RegExp): Promise<void> {
  return button(dialog, name).click();
}

const CONFIRM = /^Confirm and /;
const LOSSES = ["request", "response"] as const;
const MOVES = ["confirms", "discards", "does nothing"] as const;
type Loss = (typeof LOSSES)[number];
type Move = (typeof MOVES)[number];
type Outcome = "waits" | "recorded" | "discarded by Li" | "discarded by Zhao";

/** Loses a person's next call of a route, before or after the console has handled it. */
async function lose({ page }: Approver, route: string, loss: Loss): Promise<void> {
  await page.route(
    `**/api/${route}`,
    async (call) => {
      if (loss === "response") {
        await expect(await call.fetch({ headers: await call.request().allHeaders() })).toBeOK();
      }
      await call.abort();
    },
    { times: 1 },
  );
}

/** A person acts on whatever waits. */
async function act(person: Approver, move: Move): Promise<void> {
  for (const { id, ending } of await call<Pending[]>(person, "pending")) {
    if (ending) continue;
    if (move === "confirms") await write(person, "second-confirmation", { pending: id });
    if (move === "discards") await call(person, "discard", { pending: id });
  }
}

/** One call in the life of a grant. */
interface Step {
  readonly name: string;
  readonly route: string;
  readonly person: "li" | "wang";
  /** Goes up to the press that makes the call. */
  readonly approach: (office: Office, purpose: string) => Promise<void>;
  readonly send: (person: Approver) => Promise<void>;
  readonly retry: (person: Approver, move: Move) => Promise<void>;
  readonly outcome: (loss: Loss, move: Move) => Outcome;
}

/** The outcome if the write waits when Zhao comes. */
function afterZhao(move: Move, otherwise: Outcome): Outcome {
  return ({ confirms: "recorded", discards: "discarded by Zhao", "does nothing": otherwise } as const)[move];
}

const STEPS: readonly Step[] = [
  {
    name: "the first review",
    route: "prepare/grant",
    person: "li",
    approach: ({ li }, purpose) => fillInGrant(li, purpose),
    send: (li) => press(li, "Review"),
    retry: async (li) => {
      await press(li, "Review");
      await press(li, CONFIRM);
    },
    outcome: () => "waits",
  },
  {
    name: "the first confirmation",
    route: "confirm",
    person: "li",
    approach: async ({ li }, purpose) => {
      await fillInGrant(li, purpose);
      await press(li, "Review");
    },
    send: (li) => press(li, CONFIRM),
    retry: (li) => press(li, "Confirm again"),
    outcome: (loss, move) => (loss === "request" ? "waits" : afterZhao(move, "waits")),
  },
  {
    name: "the second review",
    route: "prepare/second-confirmation",
    person: "wang",
    approach: async ({ li, wang }, purpose) => {
      await makeGrantWait(li, purpose);
      await visit(wang, "inbox");
    },
    send: ({ page }) => button(page, "Review and confirm").click(),
    retry: async (wang, move) => {
      await press(wang, "Review");
      if (move === "does nothing") await press(wang, CONFIRM);
    },
    outcome: (_, move) => afterZhao(move, "recorded"),
  },
  {
    name: "the second confirmation",
    route: "confirm",
    person: "wang",
    approach: async ({ li, wang }, purpose) => {
      await makeGrantWait(li, purpose);
      await visit(wang, "inbox");
      await button(wang.page, "Review and confirm").click();
    },
    send: (wang) => press(wang, CONFIRM),
    retry: (wang) => press(wang, "Confirm again"),
    outcome: (loss, move) => (loss === "response" ? "recorded" : afterZhao(move, "recorded")),
  },
  {
    name: "the discard",
    route: "discard",
    person: "li",
    approach: async ({ li }, purpose) => {
      await makeGrantWait(li, purpose);
      await visit(li, "inbox");
      await button(li.page, "Discard").click();
    },
    send: (li) => press(li, "Discard"),
    retry: (li) => press(li, "Discard"),
    outcome: (loss, move) => (loss === "response" ? "discarded by Li" : afterZhao(move, "discarded by Li")),
  },
];

/** Compares what a person's dialog says with the console's list and with the ledger, and then clears the desk. */
async function expectOutcome(
  office: Office,
  person: Approver,
  purpose: string,
  outcome: Outcome,
): Promise<void> {
  const { li, zhao } = office;
  const [title, detail] = {
    waits: ["Nothing is recorded yet", "A second approver must confirm"],
    recorded: ["Recorded", /members signed for|It is record/],
    "discarded by Li": ["Discarded", "Discarded by you"],
    "discarded by Zhao": ["Discarded", `Discarded by ${zhao.subject}`],
  }[outcome];
  await expect(person.dialog.locator(".notice-title")).toHaveText(title);
  await expect(person.dialog).toContainText(detail);

  const { grants } = await call<Grants>(zhao, "grants");
  const recorded = grants.filter(({ terms }) => terms.purposes.includes(purpose));
  const shown = await person.dialog.locator(".notice a").allInnerTexts();
  expect(recorded.map(({ leaf }) => String(leaf))).toEqual(shown);
  expect(recorded).toHaveLength(outcome === "recorded" ? 1 : 0);
  await press(person, "Close");

  const listed = await call<Pending[]>(li, "pending");
  const states = {
    waits: ["waits"],
    recorded: [],
    "discarded by Li": [],
    "discarded by Zhao": ["discarded"],
  };
  expect(listed.map(({ ending }) => ending?.state ?? "waits")).toEqual(states[outcome]);
  for (const { id, ending } of listed) await call(li, ending ? "dismiss" : "discard", { pending: id });
}

test("whichever call is lost, a retry after a restart ends with the true outcome", async ({ office }) => {
  test.setTimeout(30 * 60_000);
  const cases = STEPS.flatMap((step) =>
    LOSSES.flatMap((loss) => MOVES.map((move) => ({ step, loss, move }))),
  );

  for (const [number, { step, loss, move }] of cases.entries()) {
    await test.step(`the ${loss} of ${step.name} is lost, and Zhao ${move}`, async () => {
      const person = office[step.person];
      const purpose = `study-${number}`;

      await step.approach(office, purpose);
      await lose(person, step.route, loss);
      await step.send(person);
      await expect(person.dialog.getByRole("alert")).toBeVisible();

      await act(office.zhao, move);
      await office.restart();
      await step.retry(person, move);
      await expectOutcome(office, person, purpose, step.outcome(loss, move));
    });
  }
});

test("a session that expires during a write hides no outcome", async ({ office }) => {
  const { li, wang, zhao } = office;

  const retryInNewSession = async (person: Approver, user: string, move: Move): Promise<void> => {
    const context = person.page.context();
    await lose(person, "confirm", "response");
    await press(person, CONFIRM);
    await expect(person.dialog.getByRole("alert")).toBeVisible();

    // The browser drops a cookie that has expired.
    await context.clearCookies();
    await act(zhao, move);
    await press(person, "Confirm again");
    await expect(person.dialog.getByRole("alert")).toContainText(/session has ended.*not known whether/);

    const [tab] = await Promise.all([
      context.waitForEvent("page"),
      link(person.dialog, /^Sign in again/).click(),
    ]);
    await logIn(tab, office, user);
    await expect(tab.getByRole("heading", { name: "You are signed in again" })).toBeVisible();
    await tab.close();
    await press(person, "Confirm again");
  };

  await fillInGrant(li, "care");
  await press(li, "Review");
  await retryInNewSession(li, "li", "discards");
  await expectOutcome(office, li, "care", "discarded by Zhao");

  await makeGrantWait(li, "study");
  await visit(wang, "inbox");
  await button(wang.page, "Review and confirm").click();
  await retryInNewSession(wang, "wang", "discards");
  await expectOutcome(office, wang, "study", "recorded");
});

test("a confirmation that never arrived ends with the form as typed", async ({ office }) => {
  const { li } = office;
  await fillInGrant(li, "care");
  await press(li, "Review");
  await lose(li, "confirm", "request");
  await press(li, CONFIRM);
  await expect(li.dialog.getByRole("alert")).toContainText("not known whether this was recorded");
  await press(li, "Close");

  await office.restart("+3m");
  await button(li.page, "Find out").click();
  await press(li, "Confirm again");
  await expect(li.dialog.getByRole("alert")).toContainText(/review has expired.*Nothing was recorded/);
  await expect(li.dialog.getByLabel("Purposes")).toHaveValue("care");

  await li.page.keyboard.press("Escape");
  await expect(button(li.page, "Find out")).toHaveCount(0);
  await button(li.page, "Grant it").click();
  await expect(li.dialog.getByLabel("Purposes")).toHaveValue("care");
});

test("the pages show what waits, and the second person sees what the first saw", async ({ office }) => {
  test.slow();
  const { ledger, li, wang } = office;
  const apply = async (purpose: string): Promise<number> => {
    const wish = [
      "--applicant",
      CLINIC,
      "--purpose",
      purpose,
      "--item",
      "origin",
      "--scenario",
      "Checks at markets",
    ];
    return (
      await ledger.json<{ leaf: number }>("hefei", "application", "submit", "--data-set", "herbs", ...wish)
    ).leaf;
  };
  const passOn = async (): Promise<void> => {
    await expect(li.dialog).toContainText("This will wait for a second approver");
    await expect(li.dialog).not.toContainText("This will be recorded");
    await press(li, "Confirm and pass on");
    await press(li, "Close");
  };
  const approve = async (application: number): Promise<void> => {
    await visit(li, `application/${application}`);
    await button(li.page, "Approve").click();
    await press(li, "Review");
    await passOn();
  };

  await test.step("an approval waits on Home and on its page, and outlasts a corrected title", async () => {
    const application = await apply("care");
    await approve(application);
    await expect(card(li.page, WAITING)).toContainText("Prepared by you");
    await ledger.run("hefei", "catalogue", "update", "herbs", "--title", "Medicinal herbs");

    await goTo(wang.page, "Home");
    await expect(card(wang.page, "What waits for us")).toContainText(
      "1 write to confirm as the second person",
    );
    await visit(wang, `application/${application}`);
    await button(wang.page, "Review and confirm").click();
    await expect(button(wang.dialog, "Confirm and record")).toBeVisible();
    await expect(wang.dialog).toContainText(
      new RegExp(`It answers Application ${application}.*Checks at markets`),
    );
    await expect(fact(wang.dialog, "Items").first()).toHaveText("Place of origin");
    await audit(wang.page, "dialog");

    await press(wang, "Confirm and record");
    await expect(wang.dialog).toContainText("exactly what you reviewed");
    await press(wang, "Close");
  });

  await test.step("an amendment shows before and after with its warning, and its preparer learns of the discard", async () => {
    const [{ leaf }] = (await call<Grants>(li, "grants")).grants;
    await visit(li, `authorisation/${leaf}`);
    await button(li.page, "Amend").click();
    await li.dialog.getByLabel("Herb name").check();
    await li.dialog.getByLabel("Quota").fill("500");
    await review(li.page, "More is needed.");
    await expect(li.dialog).toContainText("first quota");
    const differences = await li.dialog.locator(".differences").innerText();
    await passOn();

    await visit(wang, `authorisation/${leaf}`);
    await button(wang.page, "Review and confirm").click();
    await expect(wang.dialog).toContainText("first quota");
    await expect(wang.dialog.locator(".differences")).toHaveText(differences, { useInnerText: true });
    await press(wang, "Back");

    await button(wang.page, "Discard").click();
    await wang.dialog.getByLabel("Reason (optional)").fill("Too wide.");
    await audit(wang.page, "dialog");
    await press(wang, "Discard");
    await press(wang, "Close");

    await goTo(li.page, "Home");
    await expect(card(li.page, "What waits for us")).toContainText("1 write of yours, discarded or outdated");
    await goTo(li.page, "Inbox");
    const news = card(li.page, "Your writes that were not recorded");
    await expect(news).toContainText(new RegExp(`Discarded by ${wang.subject}.*Reason: Too wide.`));
    await audit(li.page, ".pending-write .notice");
    await button(news, "Remove this notice").click();
    await expect(news).toHaveCount(0);
  });

  await test.step("a refusal warns of the approval that waits", async () => {
    const application = await apply("study");
    await approve(application);

    await visit(wang, `application/${application}`);
    await button(wang.page, "Refuse").click();
    await review(wang.page, "No legal basis.");
    await expect(wang.dialog).toContainText("“Approve the application” waits for a second person");
    await press(wang, "Confirm and record");
    await press(wang, "Close");

    await visit(li, `application/${application}`);
    await expect(card(li.page, "Your writes that were not recorded")).toContainText(
      /Outdated.*No legal basis/,
    );
  });
});
