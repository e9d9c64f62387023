// A search of any number of names: several questions, whose verified answers are merged.

import type { Question } from "../../gen/muniment/v1/answer_pb";
import type { Leaf } from "../../verifier";
import { ask } from "./answer";
import type { Answer, AskOptions, Progress } from "./answer";
import { CallError } from "./api";
import { readBureaus } from "./bureaus";
import { withCorrections } from "./corrected";
import type { Reselected } from "./corrected";
import { withoutExpired } from "./floor";
import type { Ledger } from "./ledger";
import { ownQuestions } from "./own-records";
import type { OwnQuestions } from "./own-records";

/** The most providers, and the most consumers, of one question. */
export const NAMES_MAX = 64;

export interface MergedAnswer extends Pick<Answer, "leaves" | "gap"> {
  /** The whole search, which may have more names than one question can. */
  readonly question: Question;
  readonly parts: readonly [Answer, ...Answer[]];
  /** The size up to which all parts go. */
  readonly treeSize: bigint;
  /** Whether some names were found under a prefix, which no evidence file can show. */
  readonly hasPrefix: boolean;
  /** How `leaves` differ from the leaves of the parts. Absent if the search was cancelled. */
  readonly reselected?: Reselected;
  /** Present if the bureau may not ask the whole question, and so has asked for its own records. */
  readonly narrowed?: Pick<OwnQuestions, "lacksPrefixed">;
}

function inGroups(names: readonly string[]): string[][] {
  return Array.from({ length: Math.max(Math.ceil(names.length / NAMES_MAX), 1) }, (_, position) =>
    names.slice(position * NAMES_MAX, (position + 1) * NAMES_MAX),
  );
}

function least(sizes: readonly bigint[]): bigint {
  return sizes.reduce((one, other) => (one < other ? one : other));
}

/** `scanned` has the tree size of each scan that found names under a prefix. Later records may have others. */
export async function askInParts(
  ledger: Ledger,
  question: Question,
  options: AskOptions,
  scanned: readonly bigint[] = [],
): Promise<MergedAnswer> {
  try {
    return { question, ...(await askAll(ledger, [question], options, scanned)) };
  } catch (error) {
    const caller = ledger.context;
    const isRefused = error instanceof CallError && error.problem.class === "not_permitted";
    if (!isRefused || caller.bureau === null) throw error;

    const { questions, lacksPrefixed } = ownQuestions(
      question,
      caller,
      await readBureaus(ledger, options.signal),
    );
    if (questions.length === 0) throw error;
    return { question, narrowed: { lacksPrefixed }, ...(await askAll(ledger, questions, options, scanned)) };
  }
}

function split(question: Question): Question[] {
  return inGroups(question.providers).flatMap((providers) =>
    inGroups(question.consumers).map((consumers) => ({ ...question, providers, consumers })),
  );
}

async function askAll(
  ledger: Ledger,
  questions: readonly Question[],
  options: AskOptions,
  scanned: readonly bigint[],
): Promise<Omit<MergedAnswer, "question">> {
  const floorMs = await ledger.floor(options.signal);
  const [first, ...others] = questions.flatMap(split).flatMap((part) => withoutExpired(part, floorMs));
  if (!first) throw new Error("a search has no question");

  let [asked, foundBefore] = [0, 0];
  const onProgress = ({ found, done }: Progress): void =>
    options.onProgress?.({ found: foundBefore + found, done: (asked + done) / (others.length + 1) });
  const askPart = async (part: Question): Promise<Answer> => {
    const answer = await ask(ledger, part, { ...options, onProgress });
    [asked, foundBefore] = [asked + 1, foundBefore + answer.leaves.length];
    onProgress({ found: 0, done: 0 });
    return answer;
  };
  const parts: [Answer, ...Answer[]] = [await askPart(first)];
  for (const part of others) if (!options.cancel?.aborted) parts.push(await askPart(part));

  const treeSize = least([...scanned, ...parts.map(({ verifier }) => verifier.checkpoint.size)]);
  // Beyond the leaf at which one part reached its limit, the matches would no longer be the earliest.
  const limits = parts.flatMap(({ gap, verifier }) => (gap === "limit" ? (verifier.nextLeaf ?? []) : []));
  const end = least([treeSize, ...limits]);
  const byIndex = new Map<bigint, Leaf>(
    parts.flatMap(({ leaves }) => leaves.map((it) => [it.index, it] as const)),
  );
  const leaves = [...byIndex.values()].filter(({ index }) => index < end);
  leaves.sort((one, other) => Number(one.index - other.index));
  const gaps = parts.map(({ gap }) => gap);
  const gap =
    parts.length <= others.length
      ? "cancelled"
      : (["cancelled", "limit", "unproven"] as const).find((each) => gaps.includes(each));

  const selected =
    gap === "cancelled" ? { leaves } : await withCorrections(ledger, parts, leaves, end, options.signal);
  return { parts, ...selected, gap, treeSize, hasPrefix: scanned.length > 0 };
}
