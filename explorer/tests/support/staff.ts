// A bureau's console with staff who have scopes, behind a proxy that takes the person from a cookie.

import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";

import type { Page } from "@playwright/test";

import { writeClerkContexts } from "./console";
import { start } from "./programs";
import type { DevLedger } from "./programs";

export interface StaffConsole {
  readonly origin: string;
  /** Loads a route afresh as one of the staff. */
  readonly open: (page: Page, person: string, route: string) => Promise<void>;
  readonly stop: () => Promise<void>;
}

/** `staff` has each person's rights, as the settings file gives them. */
export async function serveStaff(
  ledger: DevLedger,
  context: string,
  staff: Record<string, string>,
): Promise<StaffConsole> {
  const socketPath = join(ledger.dir, "staff.sock");
  const proxy = createServer((incoming, response) => {
    const { url: path, method } = incoming;
    const person = /person=(\w+)/.exec(incoming.headers.cookie ?? "")?.[1] ?? "";
    const headers = { ...incoming.headers, "x-forwarded-user": person };

    const upstream = request({ socketPath, path, method, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    incoming.pipe(upstream.on("error", () => response.destroy()));
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const origin = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;

  const lastYear = String(new Date().getFullYear() - 1);
  await ledger.run(context, "tag", "keys", join(ledger.dir, "staff-keys"), "--from", lastYear);
  await writeClerkContexts(ledger);

  const settingsFile = join(ledger.dir, "staff.toml");
  const lines = [
    'contexts = "ledger/clerks.toml"',
    `context = "${context}"`,
    'socket = "staff.sock"',
    `address = "${origin}"`,
    'keys = "staff-keys"',
    "[staff]",
    ...Object.entries(staff).map(([person, rights]) => `${person} = ${rights}`),
  ];
  await writeFile(settingsFile, lines.join("\n"));
  const program = await start(
    "muniment",
    ["--deadline", "120", "explore", "--serve", settingsFile],
    /listening on/,
  );

  const open = async (page: Page, person: string, route: string): Promise<void> => {
    await page.goto("about:blank");
    await page.context().addCookies([{ name: "person", value: person, url: origin }]);
    await page.goto(`${origin}/#/${route}`);
  };
  const stop = async (): Promise<void> => {
    proxy.close().closeAllConnections();
    await program.stop();
  };
  return { origin, open, stop };
}
