// The bureaus' own names, for members before 0.3.0. These have no `ListParties`, and no party lists.

import { create } from "@bufbuild/protobuf";

import { QuestionSchema } from "../../gen/muniment/v1/answer_pb";
import { BureauPartiesSchema } from "../../gen/muniment/v1/parties_pb";
import type { BureauParties } from "../../gen/muniment/v1/parties_pb";
import { Kind } from "../../gen/muniment/v1/verdict_pb";
import { ask } from "./answer";
import { ifNotFound, relay } from "./api";
import { METHODS } from "./ledger";
import type { Ledger } from "./ledger";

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
export async function readOwnNames(ledger: Ledger, signal: AbortSignal): Promise<BureauParties[]> {
  const registrations = create(QuestionSchema, { kinds: [Kind.BUREAU_REGISTERED] });
  const proposed = await ask(ledger, registrations, { signal, unproven: true });
  const { roster } = await relay(METHODS.getMembers, { minEpoch: ledger.trust.newest.epoch }, signal);
  const ofNodes = rosterIdentifiers(roster);
  const numbers = new Set(ledger.trust.epochs.flatMap(({ members }) => members.map(({ bureau }) => bureau)));
  for (const { record } of proposed.leaves) {
    if (record?.body.case === "bureauRegistered") numbers.add(record.body.value.number);
  }
  const entry = async (number: number): Promise<BureauParties[]> => {
    const state = await relay(METHODS.getBureau, { number, ...ledger.freshness }, signal).catch(ifNotFound);
    if (!state) return [];
    const ownNames = ofNodes.filter(([bureau]) => bureau === number).map(([, name]) => name);
    if (state.code.includes(":")) ownNames.push(state.code);
    return [create(BureauPartiesSchema, { bureau: number, ownNames })];
  };
  return (await Promise.all([...numbers].map(entry))).flat();
}
