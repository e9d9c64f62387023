// Verifies an evidence package in a zip file. Only the offline verifier imports it, and with it the zip library.

export { directoryOf, type Listed } from "./directory";
export { Fault, type Problem } from "./fault";
export { firstUncovered } from "./follow-ups";
export { readLedgerId } from "./ledger-id";
export type { LicenceOfUse } from "./licences";
export { BROWSER_LIMITS, MIB } from "./limits";
export { isRosterPath } from "./package-roster";
export type { OnProgress, Progress } from "./progress";
export type { Row } from "./row";
export { Package, type Trusted } from "./verifier";
