// The names under which a bureau can be asked for. They only shape a question, which the page then shows.

import { create } from "@bufbuild/protobuf";

import { QuestionSchema } from "../../gen/muniment/v1/answer_pb";
import { Kind } from "../../gen/muniment/v1/verdict_pb";
import { ask } from "./answer";
import { ifNotFound, relay } from "./api";
import { METHODS } from "./ledger";
import type { Ledger } from "./ledger";

export interface BureauEntry {
  readonly number: number;
  /** What people call it, in lower case. */
  readonly names: readonly string[];
  /** What records call it. */
  readonly identifiers: readonly string[];
}

/** The line of a founder, and the first lines of an invitation: bureau number, code, region, official code. */
const FOUNDER = /^(\d+) (\S+) \S+ (\S+) /gm;
const INVITED = /^bureau (\d+) .*\n.*\n.*\n.*\n(\S+) \S+ (\S+) /gm;

/** Each identifier that a roster gives a node, with the node's bureau. */
function rosterIdentifiers(roster: Uint8Array): [number, string][] {
  const files = new TextDecoder().decode(roster).matchAll(/^(founding|invitation) (\S+)$/gm);
  const nodes = [...files].flatMap(([, kind, base64 = ""]) => [
    ...atob(base64).matchAll(kind === "founding" ? FOUNDER : INVITED),
  ]);
  return nodes.flatMap(([, number, code = "", official = "-"]) =>
    [`bureau:${code}`, official]
      .filter((name) => name !== "-")
      .map((name): [number, string] => [Number(number), name]),
  );
}

/** The members of all epochs, and the bureaus that were registered. */
export async function readBureaus(ledger: Ledger, signal: AbortSignal): Promise<BureauEntry[]> {
  const registrations = create(QuestionSchema, { kinds: [Kind.BUREAU_REGISTERED] });
  const proposed = await ask(ledger, registrations, { signal, unproven: true });
  const { roster } = await relay(METHODS.getMembers, { minEpoch: ledger.trust.newest.epoch }, signal);
  const ofNodes = rosterIdentifiers(roster);
  const members = ledger.trust.epochs.flatMap((epoch) => epoch.members);
  const numbers = new Set(members.map(({ bureau }) => bureau));
  for (const { record } of proposed.leaves) {
    if (record?.body.case === "bureauRegistered") numbers.add(record.body.value.number);
  }
  const entry = async (number: number): Promise<BureauEntry[]> => {
    const state = await relay(METHODS.getBureau, { number, ...ledger.freshness }, signal).catch(ifNotFound);
    if (!state) return [];
    const codes = members.filter(({ bureau }) => bureau === number).map(({ code }) => code);
    const names = [String(number), ...codes, state.name, state.code].map((name) => name.toLowerCase());
    const identifiers = ofNodes.filter(([bureau]) => bureau === number).map(([, name]) => name);
    return [
      { number, names, identifiers: state.code.includes(":") ? [...identifiers, state.code] : identifiers },
    ];
  };
  return (await Promise.all([...numbers].map(entry))).flat();
}
