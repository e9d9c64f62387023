import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";

import type { LaunchOptions } from "@playwright/test";

/** The headless shell comes first: it has the same engine, and opens no browser window for each test. */
const ON_PATH = ["chromium-headless-shell", "chromium"].flatMap((name) =>
  (process.env.PATH ?? "").split(delimiter).map((dir) => join(dir, name)),
);

/** The system's Chromium, kept off the network. */
export const CHROMIUM: LaunchOptions = {
  executablePath: process.env.XTASK_CHROMIUM ?? ON_PATH.find(existsSync) ?? "chromium",
  args: ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update"],
};
