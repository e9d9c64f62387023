// Limits a question to a bureau's own records, which it may always ask for.

import type { Question } from "../../gen/muniment/v1/answer_pb";
import { ownerOf } from "../../names/owner";
import type { BureauEntry } from "./bureaus";

export interface OwnQuestions {
  /** Together they match the records in which the bureau is provider, consumer or submitter. */
  readonly questions: readonly Question[];
  /** Whether its party list has a prefix. Other bureaus' records in names under it cannot be asked for. */
  readonly lacksPrefixed: boolean;
}

export function ownQuestions(
  question: Question,
  caller: number,
  bureaus: readonly BureauEntry[],
): OwnQuestions {
  const own = bureaus.find(({ bureau }) => bureau === caller);
  const listed = [...(own?.ownNames ?? []), ...(own?.parties.map(({ code }) => code) ?? [])];
  const exact = listed.filter((name) => !name.endsWith("*"));

  const owned = (asked: readonly string[]): string[] =>
    (asked.length > 0 ? asked : exact).filter((name) => ownerOf(name, bureaus) === caller);
  const providers = owned(question.providers);
  const consumers = owned(question.consumers);
  const maySubmit = question.submitters.length === 0 || question.submitters.includes(caller);

  const questions = [
    providers.length > 0 && { ...question, providers },
    consumers.length > 0 && { ...question, consumers },
    maySubmit && { ...question, submitters: [caller] },
  ];
  return {
    questions: questions.filter((each) => each !== false),
    lacksPrefixed: exact.length < listed.length,
  };
}
