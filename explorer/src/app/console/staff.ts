// The person who uses the console. Roles only decide what is shown: the console checks them at each call.

import { useDirectory } from "../data/directory";
import { useLedger } from "../data/ledger";
import type { StaffRole } from "../generated/json";

export function useIsConsole(): boolean {
  return Boolean(useLedger().context.console);
}

export function useIsDepartment(): boolean {
  return useLedger().context.acts_for !== null;
}

/** The number of the bureau for which the reader may act in a role, if there is one. */
export function useActingBureau(role: StaffRole): number | undefined {
  const [{ context }, { bureaus }] = [useLedger(), useDirectory()];
  if (context.bureau === null || !context.console?.roles.includes(role)) return undefined;
  const supervises = bureaus.some((it) => it.bureau === context.bureau && it.supervises);
  return role !== "supervisor" || (supervises && context.acts_for === null) ? context.bureau : undefined;
}
