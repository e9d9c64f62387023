// A bureau's console as it is deployed: behind oauth2-proxy with the shipped settings, and with a provider.

import { randomBytes } from "node:crypto";
import { readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import type { Page } from "@playwright/test";

import { serve } from "./ports";
import type { Server } from "./ports";
import { movedClock, start } from "./programs";
import type { DevLedger, Running } from "./programs";
import { Provider } from "./provider";
import { button } from "./writes";

const { MUNIMENT_OAUTH2_PROXY: PROXY = "", MUNIMENT_GLEWLWYD: GLEWLWYD = "" } = process.env;
const PROXY_SETTINGS = fileURLToPath(new URL("../../../deploy/console/oauth2-proxy.toml", import.meta.url));

export const HAS_LOGIN = Boolean(PROXY && GLEWLWYD);

export interface Deployment {
  readonly provider: Provider;
  readonly proxy: Server;
  /** The console as it was first started. */
  readonly program: Running;
  readonly settingsFile: string;
  /** Replaces the list of staff: each subject's roles. `settings` are further lines of the file. */
  readonly list: (staff: Record<string, string[]>, settings?: string[]) => Promise<void>;
  /** Kills the console and starts it again, with a clock that is moved by an offset such as `+3m`, if given. */
  readonly restart: (clockOffset?: string) => Promise<void>;
  readonly stop: () => Promise<void>;
}

export async function logIn(page: Page, { provider }: Deployment, user = "li"): Promise<void> {
  await page.getByLabel("User").fill(user);
  await page.getByLabel("Password").fill(provider.password);
  await button(page, "Log in").click();
}

function startProxy(provider: Provider, socket: string): Promise<Server> {
  return serve("/ping", (port) => {
    const options = {
      config: PROXY_SETTINGS,
      "oidc-issuer-url": provider.issuer,
      "client-id": "console",
      "client-secret": provider.password,
      "cookie-secret": randomBytes(16).toString("hex"),
      "http-address": `127.0.0.1:${port}`,
      "redirect-url": `http://127.0.0.1:${port}/oauth2/callback`,
      upstream: `unix://${socket}`,
    };
    const args = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
    return start(join(PROXY, "bin/oauth2-proxy"), args, /./);
  });
}

/** Writes a contexts file in which each bureau has the certificate of a console that may grant. */
export async function writeClerkContexts(ledger: DevLedger): Promise<void> {
  const contexts = await readFile(join(ledger.dir, "ledger/contexts.toml"), "utf8");
  const ofClerks = contexts
    .replace(/\/client\.(pem|key)"/g, '/clerk.$1"')
    .replaceAll('"state/', '"state/clerk-');
  await writeFile(join(ledger.dir, "ledger/clerks.toml"), ofClerks);
}

/** It has a `clerk` certificate. Its list of staff is empty at first. */
export async function deploy(ledger: DevLedger, context: string): Promise<Deployment> {
  const [settingsFile, socket] = ["console.toml", "console.sock"].map((name) => join(ledger.dir, name));
  const provider = await Provider.start(GLEWLWYD, join(ledger.dir, "provider"));
  const proxy = await startProxy(provider, socket);
  await provider.addClient(proxy.origin);
  const lastYear = String(new Date().getFullYear() - 1);
  await ledger.run(context, "tag", "keys", join(ledger.dir, "console-keys"), "--from", lastYear);
  await writeClerkContexts(ledger);
  const list = async (staff: Record<string, string[]>, settings: string[] = []): Promise<void> => {
    const lines = [
      'contexts = "ledger/clerks.toml"',
      `context = "${context}"`,
      'socket = "console.sock"',
      `address = "${proxy.origin}"`,
      'keys = "console-keys"',
      ...settings,
      "[staff]",
      ...Object.entries(staff).map(([subject, roles]) => `"${subject}" = ${JSON.stringify(roles)}`),
    ];
    // The console must never read half a file.
    await writeFile(`${settingsFile}.new`, lines.join("\n"));
    await rename(`${settingsFile}.new`, settingsFile);
  };
  await list({});
  const args = ["--deadline", "120", "explore", "--serve", settingsFile];
  const program = await start("muniment", args, /listening on/);

  let running = program;
  const restart = async (clockOffset?: string): Promise<void> => {
    await running.stop();
    const clock = clockOffset ? await movedClock(clockOffset) : [];
    running = await start("env", [...clock, "muniment", ...args], /listening on/);
  };
  const stop = async (): Promise<void> => {
    await Promise.all([running, proxy, provider.server].map((each) => each.stop()));
  };
  return { provider, proxy, program, settingsFile, list, restart, stop };
}
