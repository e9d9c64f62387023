// Runs the real programs, which must be on PATH.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";

/** The programs count days in the zone of the tests' browser. */
const env = { ...process.env, TZ: "Asia/Shanghai" };

export interface Running {
  /** What matched the pattern that was waited for. */
  readonly announced: string;
  /** All that it has written so far. */
  readonly output: () => string;
  readonly hasExited: () => boolean;
  readonly stop: () => Promise<void>;
}

/** Starts a program, and waits until its output matches `ready`. */
export async function start(program: string, args: string[], ready: RegExp): Promise<Running> {
  const child = spawn(program, args, { env, stdio: ["ignore", "pipe", "pipe"] });
  const closed = once(child, "close");
  const kill = (): void => void child.kill("SIGKILL");
  process.once("exit", kill);
  let output = "";
  const announced = await new Promise<string>((resolve, reject) => {
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (chunk) => {
        output += chunk;
        const match = ready.exec(output);
        if (match) resolve(match[0]);
      });
    }
    closed.then(() => reject(new Error(`${program} exited:\n${output}`)), reject);
  });
  const stop = async (): Promise<void> => {
    process.off("exit", kill);
    kill();
    await closed;
  };
  return { announced, output: () => output, hasExited: () => child.exitCode !== null, stop };
}

async function outputOf(program: string, args: string[]): Promise<string> {
  return (await promisify(execFile)(program, args, { env, maxBuffer: 2 ** 28 })).stdout;
}

export function muniment(...args: string[]): Promise<string> {
  return outputOf("muniment", args);
}

/** The arguments of `env` that move a program's clock by an offset such as `+3d`. It needs libfaketime. */
export async function movedClock(offset: string): Promise<string[]> {
  // `faketime` would run the program as its child, which stopping it would leave behind.
  const { stdout } = await promisify(execFile)("faketime", ["-m", "-f", "+0d", "printenv", "LD_PRELOAD"]);
  return [`LD_PRELOAD=${stdout.trim()}`, `FAKETIME=${offset}`, "FAKETIME_DONT_FAKE_MONOTONIC=1"];
}

export interface Explorer {
  readonly origin: string;
  readonly token: string;
  readonly stop: () => Promise<void>;
}

/** A record as the command line prints it. */
export interface Listed {
  leaf: number;
  flags: string[];
  withheld: boolean;
  record_digest: string;
}

/** A development ledger of three members, in a temporary directory. */
export class DevLedger {
  private readonly explorers: Explorer[] = [];

  private constructor(
    readonly dir: string,
    /** The process of all members. */
    readonly members: Running,
    private readonly variables: readonly string[],
  ) {}

  static start(...options: string[]): Promise<DevLedger> {
    return DevLedger.startWith([], ...options);
  }

  /** The members and the commands get further `variables`, each as `NAME=VALUE`. */
  static async startWith(variables: readonly string[], ...options: string[]): Promise<DevLedger> {
    const dir = await mkdtemp(join(tmpdir(), "muniment-explorer-"));
    const args = [...variables, "munimentd", "dev", "--data", join(dir, "ledger"), ...options];
    return new DevLedger(dir, await start("env", args, /Ctrl-C ends it/), variables);
  }

  get trustFile(): string {
    return join(this.dir, "ledger", "trust.json");
  }

  /** Where the sample keeps a bureau's tag keys. */
  tagKeys(context: string): string {
    return join(this.dir, "ledger", context, "tag-keys");
  }

  private connection(context: string): string[] {
    return ["--config", join(this.dir, "ledger", "contexts.toml"), "--context", context];
  }

  run(context: string, ...args: string[]): Promise<string> {
    const command = ["muniment", ...this.connection(context), "--deadline", "120", ...args];
    return outputOf("env", [...this.variables, ...command]);
  }

  async json<T>(context: string, ...args: string[]): Promise<T> {
    return JSON.parse(await this.run(context, ...args, "-o", "json"));
  }

  /** Submits a record with this body, dated now, and returns its leaf. */
  async submit(context: string, body: object): Promise<number> {
    const file = join(this.dir, "record.json");
    const envelope = { actor: { system: "system:test" }, occurred_at: { from_ms: Date.now() } };
    await writeFile(file, JSON.stringify({ ...envelope, ...body }));
    const { leaf } = await this.json<{ leaf: number }>(context, "record", "submit", file);
    return leaf;
  }

  query(...conditions: string[]): Promise<Listed[]> {
    return this.json("auditor", "query", ...conditions);
  }

  /** By default calls have a long deadline, so that a loaded machine does not look like a lost quorum. */
  explore(context: string, options = ["--deadline", "120"], mode: string[] = []): Promise<Explorer> {
    return this.startExplorer("muniment", [...this.connection(context), ...options, "explore", ...mode]);
  }

  /** An explorer whose clock is some days ahead. It needs libfaketime. */
  async exploreLater(context: string, days: number): Promise<Explorer> {
    return this.startExplorer("env", [
      ...(await movedClock(`+${days}d`)),
      "muniment",
      ...this.connection(context),
      "--deadline",
      "120",
      "explore",
    ]);
  }

  private async startExplorer(program: string, args: string[]): Promise<Explorer> {
    const { announced, stop } = await start(program, args, /http:\S+#token=[0-9a-f]{64}/);
    const explorer = { origin: new URL(announced).origin, token: announced.slice(-64), stop };
    this.explorers.push(explorer);
    return explorer;
  }

  /** The console without a login. */
  demo(context: string): Promise<Explorer> {
    return this.explore(context, undefined, ["--demo", "--tag-keys", this.tagKeys(context)]);
  }

  async stop(): Promise<void> {
    await Promise.all([this.members, ...this.explorers].map(({ stop }) => stop()));
    await rm(this.dir, { recursive: true });
  }
}
