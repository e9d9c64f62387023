// Limits a question to a bureau's or a department's own records, which it may always ask for.

import type { Question } from "../../gen/muniment/v1/answer_pb";
import type { BureauEntry } from "./bureaus";
import { exactOwnNames, isOwnName } from "./department";
import type { Caller } from "./department";

export interface OwnQuestions {
  /** Together they match the records in which the caller is provider or consumer, and those that a bureau submitted. */
  readonly questions: readonly Question[];
  /** Whether its party list or its scope has a prefix. The names under that cannot be asked for. */
  readonly lacksPrefixed: boolean;
}

export function ownQuestions(
  question: Question,
  caller: Caller,
  bureaus: readonly BureauEntry[],
): OwnQuestions {
  const own = bureaus.find(({ bureau }) => bureau === caller.bureau);
  const entries = caller.acts_for ?? own?.parties.map(({ code }) => code) ?? [];

  const owned = (asked: readonly string[]): string[] =>
    asked.length > 0
      ? asked.filter((name) => isOwnName(name, caller, bureaus))
      : exactOwnNames(caller, bureaus);
  const providers = owned(question.providers);
  const consumers = owned(question.consumers);

  const submitter = caller.acts_for === null ? caller.bureau : null;
  const maySubmit =
    submitter !== null && (question.submitters.length === 0 || question.submitters.includes(submitter));

  const questions = [
    providers.length > 0 && { ...question, providers },
    consumers.length > 0 && { ...question, consumers },
    maySubmit && { ...question, submitters: [submitter] },
  ];
  return {
    questions: questions.filter((each) => each !== false),
    lacksPrefixed: entries.some((entry) => entry.endsWith("*")),
  };
}
