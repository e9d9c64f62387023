// Which bureau owns a name (docs/reference/rules.md).

import type { BureauParties } from "../gen/muniment/v1/parties_pb";

function lists({ parties }: BureauParties, name: string): boolean {
  return parties.some(({ code }) =>
    code.endsWith("*") ? name.startsWith(code.slice(0, -1)) : code === name,
  );
}

/**
 * The number of the bureau that owns a name. Only a suspended bureau's names and list can be on another list,
 * which then takes precedence.
 */
export function ownerOf(name: string, bureaus: readonly BureauParties[]): number | undefined {
  const listing = bureaus.filter((bureau) => lists(bureau, name));
  listing.sort((one, other) => Number((other.leafIndex ?? 0n) - (one.leafIndex ?? 0n)));
  const claims = [...listing, ...bureaus.filter(({ ownNames }) => ownNames.includes(name))];
  return (claims.find(({ isSuspended }) => !isSuspended) ?? claims[0])?.bureau;
}
