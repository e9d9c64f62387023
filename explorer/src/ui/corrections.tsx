// A record's corrections, wherever the record is shown.

import { createContext } from "preact";
import { useContext } from "preact/hooks";

import { inEffect } from "../verifier";
import type { Correction, Corrections, Leaf } from "../verifier";

export const CorrectionsContext = createContext<Corrections>(() => []);

export function useCorrections(leaf: Leaf): Correction[] {
  return useContext(CorrectionsContext)(leaf);
}

/** A report with the corrections that are known so far, or any other record as it is. */
export function useInEffect(leaf: Leaf): Leaf {
  return inEffect(leaf, useCorrections(leaf));
}
