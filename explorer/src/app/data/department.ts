// A department's names. They only shape questions and forms: the ledger decides what lies in a scope.

import { ownerOf } from "../../names/owner";
import type { Context } from "../generated/json";
import type { BureauEntry } from "./bureaus";

/** A bureau, or one of its departments. */
export type Caller = Pick<Context, "bureau" | "acts_for">;

function covers(entry: string, name: string): boolean {
  return entry.endsWith("*") ? name.startsWith(entry.slice(0, -1)) : entry === name;
}

export function isOwnName(name: string, caller: Caller, bureaus: readonly BureauEntry[]): boolean {
  const isInScope = caller.acts_for?.some((entry) => covers(entry, name)) ?? true;
  return isInScope && ownerOf(name, bureaus) === caller.bureau;
}

/** The caller's names that are spelled out in its scope or on its bureau's party list. */
export function exactOwnNames(caller: Caller, bureaus: readonly BureauEntry[]): string[] {
  const own = bureaus.find(({ bureau }) => bureau === caller.bureau);
  const listed = own?.parties.map(({ code }) => code) ?? [];
  const known = new Set([...(own?.ownNames ?? []), ...listed, ...(caller.acts_for ?? [])]);

  return [...known].filter((name) => !name.endsWith("*") && isOwnName(name, caller, bureaus));
}
