// Turns a search's parameters into the question that `muniment query` would ask.

import { create } from "@bufbuild/protobuf";

import { QuestionSchema } from "../../gen/muniment/v1/answer_pb";
import type { Question } from "../../gen/muniment/v1/answer_pb";
import type { KnownName } from "../../names/closest";
import { spellings, spellText } from "../../names/spelling";
import { ANY_FLAG } from "../../ui/answer";
import { FLAGS, KIND_NAMES } from "../../verifier";
import type { BureauEntry } from "../data/bureaus";
import { isOwnName } from "../data/department";
import type { Caller } from "../data/department";
import { partyNames as listedNames } from "../data/known-names";
import type { Side } from "../reports/report";
import { parseLeafIndex } from "../route";
import { parseDigest, readExchanges, readPeriod, readSpellings, readValues } from "./values";
import type { FieldName, Form } from "./values";

export function namesBureaus(params: URLSearchParams): boolean {
  return ["provider", "consumer", "submitter"].some((field) => params.has(field));
}

export function namesDataSetTitles(params: URLSearchParams): boolean {
  return params.getAll("data_set").some((typed) => spellings(typed).length === 0);
}

/** The spellings of a typed identifier. Text that is no identifier stands for all names with that title. */
function readNames(field: FieldName, form: Form, typed: string, known: readonly KnownName[]): string[] {
  const wanted = spellText(typed).toLowerCase();
  const titled = known.filter(({ title }) => title !== "" && spellText(title).toLowerCase() === wanted);
  const isTitle = titled.length > 0 && spellings(typed).length === 0;
  return isTitle ? titled.map(({ name }) => name) : readSpellings(field, form, typed);
}

function parseFlag(text: string): bigint | undefined {
  const flag = FLAGS.find(({ code }) => code === text);
  return text === "any" ? ANY_FLAG : flag && 1n << BigInt(flag.bit);
}

function parseKind(text: string): number | undefined {
  return [...KIND_NAMES].find(([, name]) => name === text)?.[0];
}

function findBureau(text: string, bureaus: readonly BureauEntry[]): BureauEntry | undefined {
  return (
    bureaus.find(({ ownNames }) => ownNames.includes(text)) ??
    bureaus.find(({ aliases }) => aliases.includes(text.toLowerCase()))
  );
}

/** The bureau that is typed by its name or number, and so stands for its party list too. */
export function wholeBureau(typed: string, bureaus: readonly BureauEntry[]): BureauEntry | undefined {
  return exactBureau(typed, bureaus) ? undefined : findBureau(spellText(typed), bureaus);
}

/** The bureau that is typed by one of its own identifiers, such as `bureau:hefei`. */
export function exactBureau(typed: string, bureaus: readonly BureauEntry[]): BureauEntry | undefined {
  const names = [spellText(typed), ...spellings(typed)];
  return bureaus.find(({ ownNames }) => names.some((name) => ownNames.includes(name)));
}

/** A typed party's spellings, and all own names of a bureau that has one of them. None for a `wholeBureau`. */
function partyNames(field: FieldName, typed: string, bureaus: readonly BureauEntry[]): string[] {
  if (wholeBureau(typed, bureaus)) return [];
  return readNames(field, "party", typed, listedNames(bureaus)).flatMap(
    (name) => findBureau(name, bureaus)?.ownNames ?? name,
  );
}

/** Only auditors and supervisors may ask by others' names, so any other caller asks for those that it owns. */
function askable(names: string[], bureaus: readonly BureauEntry[], caller: Caller): string[] {
  const isOverseer = bureaus.some(({ bureau, oversees }) => bureau === caller.bureau && oversees);
  if (isOverseer && caller.acts_for === null) return names;
  const owned = names.filter((name) => isOwnName(name, caller, bureaus));
  return owned.length > 0 ? owned : names;
}

/** The spellings of typed parties that the question leaves out. None until `bureaus` is loaded. */
export function unaskedParties(
  params: URLSearchParams,
  bureaus: readonly BureauEntry[],
  caller: Caller,
): string[] {
  const unasked = (field: FieldName): string[] =>
    params.getAll(field).flatMap((typed) => {
      const names = partyNames(field, typed, bureaus);
      const asked = askable(names, bureaus, caller);
      return names.filter((name) => !asked.includes(name));
    });
  return bureaus.length > 0 ? distinct([...unasked("provider"), ...unasked("consumer")]) : [];
}

function distinct(values: readonly string[]): string[] {
  return [...new Set(values)];
}

interface Known {
  /** Needed only if the search `namesBureaus`. */
  readonly bureaus: readonly BureauEntry[];
  /** Needed only if it `namesDataSetTitles`. */
  readonly dataSets: readonly KnownName[];
  /** The names of each side's `wholeBureau`s. */
  readonly listed: Readonly<Record<Side, readonly string[]>>;
}

/** The result may have more names than one question can. */
export function readQuestion(
  params: URLSearchParams,
  { bureaus, dataSets, listed }: Known,
  caller: Caller,
): Question {
  const parties = (side: Side): string[] =>
    distinct([
      ...listed[side],
      ...params.getAll(side).flatMap((typed) => askable(partyNames(side, typed, bureaus), bureaus, caller)),
    ]).sort();
  const identifiers = (field: FieldName): string[] =>
    distinct(params.getAll(field).flatMap((typed) => readSpellings(field, "identifier", typed)));
  const digests = (field: FieldName): Uint8Array[] => readValues(params, field, "digest", parseDigest);

  const { sinceMs, untilMs } = readPeriod(params);
  const isLimited = sinceMs !== undefined || untilMs !== undefined;
  const period = isLimited ? { fromMs: BigInt(sinceMs ?? 0), toMs: BigInt(untilMs ?? 0) } : undefined;
  return create(QuestionSchema, {
    providers: parties("provider"),
    consumers: parties("consumer"),
    dataSets: distinct(
      params.getAll("data_set").flatMap((typed) => readNames("data_set", "dataSet", typed, dataSets)),
    ),
    authorisations: readValues(params, "authorisation", "leaf", parseLeafIndex),
    licences: identifiers("licence"),
    subjectTags: digests("subject_tag"),
    holderTags: digests("holder_tag"),
    exchanges: distinct(readExchanges(params)),
    certificates: digests("certificate"),
    flagsAny: readValues(params, "flag", "choice", parseFlag).reduce((all, bits) => all | bits, 0n),
    kinds: readValues(params, "kind", "choice", parseKind),
    submitters: readValues(params, "submitter", "bureau", (text) =>
      text === "0" ? 0 : findBureau(text, bureaus)?.bureau,
    ),
    [params.has("accepted") ? "accepted" : "occurred"]: period,
  });
}
