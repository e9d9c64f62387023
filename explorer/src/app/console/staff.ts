// The person who uses the console. Roles only decide what is shown: the console checks them at each call.

import { useLedger } from "../data/ledger";
import type { StaffRole } from "../generated/json";

export function useIsConsole(): boolean {
  return Boolean(useLedger().context.console);
}

export function useIsDepartment(): boolean {
  return useLedger().context.acts_for !== null;
}

/** The number of the bureau for which the reader may look things up in a role. For writes, see `useOffers`. */
export function useActingBureau(role: Extract<StaffRole, "enquirer" | "exporter">): number | undefined {
  const { context } = useLedger();
  return context.bureau !== null && context.console?.roles.includes(role) ? context.bureau : undefined;
}
