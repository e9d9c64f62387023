// Calls to the local server. Nothing that they return is verified.

import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";

import type { PROBLEM_TEXT } from "../../text/shell";
import { stored } from "../../ui/storage";
import type { Failure, Result, Step } from "../../verifier";

export type ProblemClass = keyof typeof PROBLEM_TEXT.en;

/** A failed call, as the server describes it. */
export interface Problem {
  readonly class: ProblemClass;
  readonly message: string;
  readonly reason?: string | null;
  readonly advice?: string | null;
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

/** For `catch` after a search, which finds nothing at all only in an empty ledger. */
export function notFoundIsEmpty(error: unknown): never {
  ifNotFound(error);
  throw new CallError({ class: "empty", message: "" });
}

function gone(): never {
  throw new CallError({ class: "gone", message: "" });
}

async function post(name: string, body: BodyInit, signal: AbortSignal): Promise<Uint8Array> {
  const headers = { "x-muniment-token": encodeURIComponent(stored("token") ?? "") };
  const response = await fetch(`/api/${name}`, { method: "POST", headers, body, signal }).catch(gone);
  const bytes = new Uint8Array(await response.arrayBuffer().catch(gone));
  if (response.ok) return bytes;
  if (response.status === 401) throw new CallError({ class: "token", message: "" });
  const message = new TextDecoder().decode(bytes);
  const isJson = response.headers.get("content-type") === "application/json";
  throw new CallError(isJson ? (JSON.parse(message) as Problem) : { class: "other", message });
}

/** One of the local program's own calls. */
export async function callLocal<T>(name: string, request: object, signal: AbortSignal): Promise<T> {
  return JSON.parse(new TextDecoder().decode(await post(name, JSON.stringify(request), signal))) as T;
}

/** A method of the ledger, which the local program relays. */
export async function relay<Method extends DescMethodUnary>(
  method: Method,
  request: MessageInitShape<Method["input"]>,
  signal: AbortSignal,
): Promise<MessageShape<Method["output"]>> {
  const bytes = await post(method.name, toBinary(method.input, create(method.input, request)), signal);
  try {
    return fromBinary<Method["output"]>(method.output, bytes);
  } catch {
    const reason = `the response to ${method.name} cannot be decoded`;
    throw new VerificationError({ step: "format", outcome: "malformed", reason }, ["format"]);
  }
}
