// Calls to the local server. Nothing that they return is verified.

import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";

import { PROBLEM_TEXT } from "../../text/shell";
import { stored } from "../../ui/storage";
import type { Failure, Result, Step } from "../../verifier";
import type { SentProblem } from "../generated/json";

/** With these, a proxy says that it could not reach the console. */
const GATEWAY_FAILURES = [502, 503, 504];

export type ProblemClass = keyof typeof PROBLEM_TEXT.en;

/** A failed call, as the server or the page describes it. Without `recorded`, the request wrote nothing. */
export interface Problem extends Partial<Omit<SentProblem, "class">> {
  readonly class: ProblemClass;
  readonly message: string;
}

export class CallError extends Error {
  constructor(readonly problem: Problem) {
    super(problem.message);
  }
}

export class VerificationError extends Error {
  constructor(
    readonly failure: Failure,
    readonly steps: readonly Step[],
  ) {
    super(failure.reason);
  }
}

export function problemOf(error: unknown): Problem {
  return error instanceof CallError
    ? error.problem
    : { class: "other", message: String(error), recorded: "unknown" };
}

/** The value of a verification that passed all of `steps`. */
export function verified<T>(result: Result<T>, steps: readonly Step[]): T {
  if (!result.ok) throw new VerificationError(result.failure, steps);
  return result.value;
}

/** For `catch`: gives `undefined` for something that the ledger does not have. */
export function ifNotFound(error: unknown): undefined {
  if (error instanceof CallError && error.problem.class === "not_found") return undefined;
  throw error;
}

/** The same for a report that is deleted. */
export function ifDeleted(error: unknown): undefined {
  if (error instanceof CallError && error.problem.class === "deleted") return undefined;
  throw error;
}

/** For `catch` after a search, which finds nothing at all only in an empty ledger. */
export function notFoundIsEmpty(error: unknown): never {
  ifNotFound(error);
  throw new CallError({ class: "empty", message: "" });
}

function gone(): never {
  throw new CallError({ class: "gone", message: "", recorded: "unknown" });
}

function fail({ status, headers }: Response, message: string): never {
  // Any other 401 is from the console's login proxy.
  if (status === 401)
    throw new CallError({ class: message.startsWith("wrong token") ? "token" : "session", message: "" });
  if (headers.get("content-type") === "application/json") {
    const problem = JSON.parse(message) as Problem;
    if (problem.reason === "PRUNED") throw new CallError({ ...problem, class: "deleted" });
    const isKnown = Object.hasOwn(PROBLEM_TEXT.en, problem.class);
    throw new CallError(isKnown ? problem : { class: "other", message, recorded: "unknown" });
  }
  if (GATEWAY_FAILURES.includes(status)) gone();
  throw new CallError({ class: "other", message, recorded: "unknown" });
}

export async function post(
  name: string,
  body: BodyInit,
  signal: AbortSignal,
): Promise<{ bytes: Uint8Array; headers: Headers }> {
  const headers = {
    "x-muniment-token": encodeURIComponent(stored("token") ?? ""),
    "x-muniment-console": "1",
  };
  const response = await fetch(`/api/${name}`, { method: "POST", headers, body, signal }).catch(gone);
  const bytes = new Uint8Array(await response.arrayBuffer().catch(gone));
  if (!response.ok) fail(response, new TextDecoder().decode(bytes));
  return { bytes, headers: response.headers };
}

/** One of the local program's own calls. */
export async function callLocal<T>(name: string, request: object, signal: AbortSignal): Promise<T> {
  const { bytes } = await post(name, JSON.stringify(request), signal);
  return JSON.parse(new TextDecoder().decode(bytes)) as T;
}

/** A method of the ledger, which the local program relays. */
export async function relay<Method extends DescMethodUnary>(
  method: Method,
  request: MessageInitShape<Method["input"]>,
  signal: AbortSignal,
): Promise<MessageShape<Method["output"]>> {
  const { bytes } = await post(method.name, toBinary(method.input, create(method.input, request)), signal);
  try {
    return fromBinary<Method["output"]>(method.output, bytes);
  } catch {
    const reason = `the response to ${method.name} cannot be decoded`;
    throw new VerificationError({ step: "format", outcome: "malformed", reason }, ["format"]);
  }
}
