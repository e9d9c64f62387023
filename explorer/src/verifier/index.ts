/**
 * Verifies Muniment's evidence as docs/reference/data-format.md specifies it.
 *
 * It is synchronous, and needs neither Node nor WebCrypto. Bad input never throws: a `Result` has either
 * the proven value or the step that failed. 64-bit values are `bigint`.
 *
 * ```ts
 * const trust = readTrustFile(trustBytes);
 * if (!trust.ok) return showFailure(trust.failure);
 * const isAnswer = identifyFile(bytes) === "answer";
 * const result = isAnswer ? verifyAnswerFile(bytes, trust.value) : verifyReceiptFile(bytes, trust.value);
 * ```
 *
 * A live query goes page by page. Request each from `answer.nextLeaf`, until that is `undefined`:
 *
 * ```ts
 * const head = answerHead(question, first.checkpoint, members.handovers);
 * const opened = AnswerVerifier.open(head, trust);
 * if (!opened.ok) return showFailure(opened.failure);
 * const answer = opened.value;
 * const leaves = answer.page(first.page);
 * if (answer.provenComplete) download(writeAnswerFile(head, [first.page]));
 * ```
 */

// Results, and the steps of each verification in order.
export { ANSWER_STEPS, CHECKPOINT_STEPS, EXIT_CODES, PAGE_STEPS, RECEIPT_STEPS } from "./failure";
export type { Failure, Outcome, Result, Step } from "./failure";

// Files that users supply.
export { identifyFile, readTrustFile, verifyReceiptFile, type FileKind } from "./files";
export { readAnswerFile, verifyAnswerFile, writeAnswerFile } from "./answer-file";
export type { AnswerProgress, VerifiedAnswer } from "./answer-file";

// Trust and checkpoints.
export { bureauCode, parseTrust, TRUST_BYTES_MAX, type Trust } from "./trust";
export { claimedEpoch, followHandovers, verifyCheckpoint, type VerifiedCheckpoint } from "./epochs";
export { basisOf, codeIn, mergedBasis, type Basis } from "./basis";
export type { Cosigner } from "./checkpoint";
export type { Member, MemberList } from "./members";
export type { SuiteName } from "./suite";

// Evidence from a node.
export { RECEIPT_BYTES_MAX, verifyReceipt, type VerifiedReceipt } from "./receipt";
export type { Admission } from "./admission";
export { answerHead, AnswerVerifier } from "./answer";
export { questionDigest } from "./question";
export { verifyRecordPage, type VerifiedPage } from "./page";

// What a leaf says.
export { occurredUntilMs, type Leaf } from "./leaf";
export type { Stub } from "./stub";
export { FLAG_BITS, flagCodes, FLAGS, judgedFlags, type FlagCode, type Judged } from "./flags";
export { caseIn, replyIn, statedCase, statedReply } from "./follow-up";
export { KIND_NAMES } from "./kinds";
export { actOf, consentOf, type Act, type Consent } from "./act";
export { effectiveMs, partiesOf, reservationOf, type Reservation } from "./meaning";
export { correctionsAmong, correctionsOf, inEffect, matchesCorrected } from "./corrections";
export type { Correction, Corrections } from "./corrections";
export { correctedValue, fieldAt, statedValue, type NamedField } from "./corrected-value";
export { equal, toBase64, toHex } from "./bytes";

// Decoding without a proof. Unlike the rest, these throw on bad input.
export { parseBase64 } from "./bytes";
export { decodeCanonical } from "./canonical";
