// Questions: their digest, and the leaves that match them.

import { toBinary } from "@bufbuild/protobuf";

import { QuestionSchema } from "../gen/muniment/v1/answer_pb";
import type { Question } from "../gen/muniment/v1/answer_pb";
import type { Period } from "../gen/muniment/v1/record_pb";
import { equal } from "./bytes";
import { tampered } from "./failure";
import { occurredUntilMs } from "./leaf";
import type { Leaf } from "./leaf";
import { digest } from "./suite";
import type { SuiteName } from "./suite";
import { TermField, termsOfRecord, termsOfValue } from "./terms";
import type { Term } from "./terms";

/** The value of `QueryRequest.question_digest`. */
export function questionDigest(question: Question, suite: SuiteName): Uint8Array {
  return digest(suite, "question", toBinary(QuestionSchema, question, { writeUnknownFields: false }));
}

/** For each of the question's lists that is not empty, the terms of which a match has one. */
function wantedTerms(question: Question): Term[][] {
  const lists: [number, unknown[]][] = [
    [TermField.provider, question.providers],
    [TermField.consumer, question.consumers],
    [TermField.dataSet, question.dataSets],
    [TermField.authorisation, question.authorisations],
    [TermField.licence, question.licences],
    [TermField.subjectTag, question.subjectTags],
    [TermField.holderTag, question.holderTags],
    [TermField.exchange, question.exchanges],
    [TermField.certificate, question.certificates],
  ];
  return lists
    .filter(([, values]) => values.length > 0)
    .map(([field, values]) => termsOfValue(field, values));
}

function overlaps(period: Period | undefined, fromMs: bigint, untilMs: bigint): boolean {
  return !period || (period.fromMs < untilMs && (period.toMs === 0n || fromMs < period.toMs));
}

/** Returns a test of whether one version of a record meets a question's conditions. */
export function matcher(question: Question): (leaf: Leaf) => boolean {
  const { flagsAny, kinds, submitters, accepted, occurred } = question;
  const wanted = wantedTerms(question);

  return ({ stub, record }) => {
    const terms = record && wanted.length > 0 ? termsOfRecord(record) : [];
    const has = ({ field, value }: Term): boolean =>
      terms.some((term) => term.field === field && equal(term.value, value));
    return (
      wanted.every((list) => list.some(has)) &&
      (flagsAny === 0n || (flagsAny & stub.verdict) !== 0n) &&
      (kinds.length === 0 || kinds.includes(stub.kind)) &&
      (submitters.length === 0 || submitters.includes(stub.submitter)) &&
      overlaps(accepted, stub.acceptedAtMs, stub.acceptedAtMs + 1n) &&
      overlaps(occurred, stub.occurredAtMs, record ? occurredUntilMs(record) : stub.occurredAtMs + 1n)
    );
  };
}

/** Returns the step `match` for one question. */
export function matchStep(question: Question): (leaf: Leaf) => void {
  const needsRecords = wantedTerms(question).length > 0 || question.occurred !== undefined;
  const matches = matcher(question);

  return (leaf) => {
    if (leaf.form === "withheld" && needsRecords) {
      tampered(`leaf ${leaf.index} is withheld, but only its record could show that it matches`);
    }
    if (!matches(leaf)) tampered(`leaf ${leaf.index} does not match the question`);
  };
}
