// Who may use the local server.

import { request } from "node:http";

import { card, expect, test } from "./fixtures";

/** Sends exactly these headers, which a browser would not. */
function statusOf(url: string, headers: Record<string, string>): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    request(url, { method: "POST", headers, agent: false }, (response) =>
      resolve(response.resume().statusCode),
    )
      .on("error", reject)
      .end();
  });
}

test("the server refuses a wrong token, host or origin, and any write", async ({ sample }) => {
  const { origin, token } = sample.auditor;
  const [read, valid] = [`${origin}/api/GetCheckpoint`, { "x-muniment-token": token }];
  expect(await statusOf(read, valid)).toBe(200);
  expect(await statusOf(read, {})).toBe(401);
  expect(await statusOf(read, { "x-muniment-token": "0".repeat(64) })).toBe(401);
  expect(await statusOf(read, { ...valid, host: `other.example:${new URL(origin).port}` })).toBe(403);
  expect(await statusOf(read, { ...valid, origin: "http://other.example" })).toBe(403);
  expect(await statusOf(`${origin}/api/Submit`, valid)).toBe(404);
});

test("the page explains a missing or wrong token, and takes a new one in the same tab", async ({
  page,
  sample,
  origins,
}) => {
  const { origin, token } = sample.auditor;
  origins.add(origin);
  for (const fragment of ["", "#token=wrong"]) {
    await Promise.all([page.waitForResponse("**/api/context"), page.goto(`${origin}/${fragment}`)]);
    await expect(page.getByRole("alert")).toContainText("no valid access token");
  }
  await page.goto(`${origin}/#token=${token}`);
  await expect(card(page, "Who shares with whom")).toBeVisible();
  await expect(page).toHaveURL(`${origin}/#/`);
  await page.reload();
  await expect(page.getByText("Reading as auditor")).toBeVisible();
});
