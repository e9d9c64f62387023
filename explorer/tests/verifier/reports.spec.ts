// The parts of the reports that need no browser.

import { expect, test } from "@playwright/test";

import { csvFile } from "../../src/app/csv/file";
import { NO_COUNTS } from "../../src/app/reports/report";
import { trendOf } from "../../src/app/reports/trend";
import { percent } from "../../src/text/table";
import { parseCsv } from "../support/csv";

test("no cell of a CSV file is a formula, and all other text is kept", () => {
  const formulas = ["=1+1", "+1", "-1", "@SUM(A1)", "\t1", "\r=1", " =1", "＝1", '=HYPERLINK("a","b")'];
  const texts = ["合肥市", 'a "b", c', "two\nlines", "a;=1", "a=1", ""];
  const { name, content } = csvFile(
    "a",
    { headings: ["=h"], rows: [...formulas, ...texts].map((it) => [it]) },
    [],
  );
  expect(name).toBe("a.csv");
  expect(parseCsv(content).map((row) => row["'=h"])).toEqual([...formulas.map((it) => `'${it}`), ...texts]);
});

test("a trend leaves out undecided exchanges, and is not claimed for a change that may be chance", () => {
  const of = (missing: number, exchanges: number, pending = 0) => ({
    ...NO_COUNTS,
    missing,
    exchanges,
    pending,
  });
  expect(trendOf(of(97, 691), of(43, 712))).toBe("better");
  expect(trendOf(of(0, 500), of(20, 500))).toBe("worse");
  expect(trendOf(of(7, 478), of(3, 521))).toBe("unclear");
  expect(trendOf(of(0, 500), of(0, 500))).toBe("unclear");
  expect(trendOf(of(50, 100), of(50, 1100, 1000))).toBe("unclear");
  expect(trendOf(of(50, 100), of(0, 100, 100))).toBe("unknown");
  expect([0, 0.0001, 0.125, 0.9999, 1].map(percent)).toEqual(["0.0%", "<0.1%", "12.5%", ">99.9%", "100.0%"]);
});
