// Turns a search's parameters into the question that `muniment query` would ask.

import { create } from "@bufbuild/protobuf";

import { QuestionSchema } from "../../gen/muniment/v1/answer_pb";
import type { Question } from "../../gen/muniment/v1/answer_pb";
import { ANY_FLAG } from "../../ui/answer";
import { FLAGS, KIND_NAMES } from "../../verifier";
import type { BureauEntry } from "../data/bureaus";
import { parseLeafIndex } from "../route";
import { parseDigest, parseIdentifier, readPeriod, readValues } from "./values";
import type { FieldName } from "./values";

export function namesBureaus(params: URLSearchParams): boolean {
  return ["provider", "consumer", "submitter"].some((field) => params.has(field));
}

function parseFlag(text: string): bigint | undefined {
  const flag = FLAGS.find(({ code }) => code === text);
  return text === "any" ? ANY_FLAG : flag && 1n << BigInt(flag.bit);
}

function parseKind(text: string): number | undefined {
  return [...KIND_NAMES].find(([, name]) => name === text)?.[0];
}

/** `bureaus` is needed only if the search `namesBureaus`. */
export function readQuestion(params: URLSearchParams, bureaus: readonly BureauEntry[]): Question {
  const find = (text: string): BureauEntry | undefined =>
    bureaus.find(({ identifiers }) => identifiers.includes(text)) ??
    bureaus.find(({ names }) => names.includes(text.toLowerCase()));
  // A bureau can have several identifiers, and all are meant.
  const parseParty = (text: string): readonly string[] | undefined =>
    find(text)?.identifiers ?? (parseIdentifier(text) ? [text] : undefined);
  const parties = (field: FieldName): string[] =>
    [...new Set(readValues(params, field, "party", parseParty).flat())].sort();
  const digests = (field: FieldName): Uint8Array[] => readValues(params, field, "digest", parseDigest);

  const { sinceMs, untilMs } = readPeriod(params);
  const isLimited = sinceMs !== undefined || untilMs !== undefined;
  const period = isLimited ? { fromMs: BigInt(sinceMs ?? 0), toMs: BigInt(untilMs ?? 0) } : undefined;
  return create(QuestionSchema, {
    providers: parties("provider"),
    consumers: parties("consumer"),
    dataSets: readValues(params, "data_set", "identifier", parseIdentifier),
    authorisations: readValues(params, "authorisation", "leaf", parseLeafIndex),
    licences: readValues(params, "licence", "identifier", parseIdentifier),
    subjectTags: digests("subject_tag"),
    holderTags: digests("holder_tag"),
    exchanges: params.getAll("exchange"),
    certificates: digests("certificate"),
    flagsAny: readValues(params, "flag", "choice", parseFlag).reduce((all, bits) => all | bits, 0n),
    kinds: readValues(params, "kind", "choice", parseKind),
    submitters: readValues(params, "submitter", "bureau", (text) => (text === "0" ? 0 : find(text)?.number)),
    [params.has("accepted") ? "accepted" : "occurred"]: period,
  });
}
