// Whether a report speaks for another bureau than its submitter, as far as a package shows whose a name is.

import { Side } from "../gen/muniment/v1/record_pb";
import type { Leaf } from "../verifier";
import type { OfficialNames } from "./official-names";

export interface ThirdParty {
  /** The bureaus for which it reports. */
  readonly owners: readonly number[];
  /** A bureau keeps its codes, but a name can move from one party list to another. */
  readonly restsOnLists: boolean;
}

/** The names for which a report speaks. Either party may report the use of a licence. */
export function speaksFor({ record }: Leaf): string[] {
  const body = record?.body;

  switch (body?.case) {
    case "accessExecuted":
      return [body.value.side === Side.CONSUMER ? body.value.consumer : body.value.provider];
    case "dataDelivered":
      return [body.value.provider];
    case "deliveryAcknowledged":
      return [body.value.consumer];
    case "licenceUsed":
      return [body.value.issuer, body.value.relying];
    default:
      return [];
  }
}

/** `undefined` if the submitter may own one of the names. */
export function thirdParty(
  submitter: number,
  names: readonly string[],
  official: OfficialNames,
): ThirdParty | undefined {
  const owners = names.flatMap((name) => official.bureauOf(name) ?? official.listedFor(name) ?? []);

  const areAllKnown = names.length > 0 && owners.length === names.length;
  if (!areAllKnown || owners.includes(submitter)) return undefined;

  const restsOnLists = names.some((name) => official.bureauOf(name) === undefined);
  return { owners: [...new Set(owners)], restsOnLists };
}
