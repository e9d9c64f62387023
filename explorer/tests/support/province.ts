// Makes a small ledger look like a province's.

import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { Page } from "@playwright/test";

import type { Reconciliation } from "../../src/app/generated/json";
import { BureauPartiesSchema, ListPartiesResponseSchema } from "../../src/gen/muniment/v1/parties_pb";
import { GetBureauRequestSchema, GetBureauResponseSchema } from "../../src/gen/muniment/v1/read_pb";

const BUREAUS = 32;

/** Has the traffic look like a province's, with long names in all places that list some. */
export async function asInProvince(page: Page): Promise<void> {
  await page.route("**/api/reconcile", async (route) => {
    const report = (await (await route.fetch()).json()) as Reconciliation;
    const pairs = Array.from({ length: 32 * 32 }, (_, at) => {
      const volume = { exchanges: 9_000_000 + at, served: 9_000_000 + at };
      return {
        provider: 1 + (at % 32),
        consumer: 1 + Math.floor(at / 32),
        ...volume,
        data_sets: [{ name: `dataset:set-${at}`, ...volume }],
      };
    });
    const data_sets = pairs.flatMap((pair) => pair.data_sets);
    const overview = { ...report.traffic.overview, pairs, data_sets };
    await route.fulfill({ json: { ...report, traffic: { ...report.traffic, overview } } });
  });
}

/** Adds bureaus to the directory. All but the first are called by this name and their number. */
export async function withBureaus(page: Page, name: string): Promise<void> {
  await page.route("**/ListParties", async (route) => {
    const response = await route.fetch();
    const list = fromBinary(ListPartiesResponseSchema, await response.body());

    for (let bureau = list.bureaus.length + 1; bureau <= BUREAUS; bureau++)
      list.bureaus.push(create(BureauPartiesSchema, { bureau }));
    await route.fulfill({ response, body: Buffer.from(toBinary(ListPartiesResponseSchema, list)) });
  });

  await page.route("**/GetBureau", (route) => {
    const { number } = fromBinary(GetBureauRequestSchema, route.request().postDataBuffer() ?? Buffer.of());
    if (number === 1) return route.fallback();

    const bureau = create(GetBureauResponseSchema, { name: `${name} ${number}` });
    return route.fulfill({ body: Buffer.from(toBinary(GetBureauResponseSchema, bureau)) });
  });
}
