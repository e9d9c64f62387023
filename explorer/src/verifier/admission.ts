// Who signed for a record: a member's node, or a client whose key an earlier leaf bound.

import type { AdmissionProof } from "../gen/muniment/v1/evidence_pb";
import type { Period } from "../gen/muniment/v1/record_pb";
import { equal, utf8, view } from "./bytes";
import { isSigned } from "./ed25519";
import { tampered, undecidable } from "./failure";
import { checkLeaf } from "./leaf";
import type { Leaf, RawLeaf } from "./leaf";
import type { Member } from "./members";
import { labelled, SUITES } from "./suite";
import { checkInclusion } from "./tree";
import type { TreeHead } from "./tree";
import type { Trust } from "./trust";

const STATEMENT_BYTES = 173;
const SIGNED_BYTES = 109;
const CLOCK_SKEW_MAX_MS = 120_000n;

export interface Binding {
  readonly leaf: RawLeaf;
  readonly path: readonly Uint8Array[];
  readonly admission: AdmissionProof;
}

export interface Signature {
  readonly publicKey: Uint8Array;
  readonly signedAtMs: bigint;
}

export interface Admission extends Signature {
  readonly bureau: number;
  /** The leaf that bound the client's key. Absent if the bureau's node signed. */
  readonly keyBoundAt: bigint | undefined;
}

/** Checks that an admission's statement is signed, in time, and contains the record. */
export function checkStatement(
  { statement, position, path }: Pick<AdmissionProof, "statement" | "position" | "path">,
  recordDigest: Uint8Array,
  acceptedAtMs: bigint,
  { origin, suite }: Pick<Trust, "origin" | "suite">,
): Signature {
  const version = statement[0] ?? 0;
  if (version > 1) undecidable(`the admission has version ${version}: use a newer verifier`);
  if (version === 0 || statement.length !== STATEMENT_BYTES) {
    tampered(`the admission is not ${STATEMENT_BYTES} bytes of version 1`);
  }
  const signedAtMs = view(statement).getBigUint64(1);
  const tree = { size: BigInt(view(statement).getUint32(9)), root: statement.subarray(45, 77) };
  const publicKey = statement.subarray(77, SIGNED_BYTES);
  if (signedAtMs > acceptedAtMs + CLOCK_SKEW_MAX_MS || signedAtMs < acceptedAtMs - CLOCK_SKEW_MAX_MS) {
    tampered(`the admission was not signed within ${CLOCK_SKEW_MAX_MS} ms of the record's acceptance`);
  }
  const hasher = SUITES[suite].admission;
  checkInclusion(hasher, tree, { index: BigInt(position), leafHash: hasher.leaf(recordDigest) }, path);
  const message = labelled("admission", utf8(`${origin}\n`), statement.subarray(0, SIGNED_BYTES));
  if (!isSigned(publicKey, message, statement.subarray(SIGNED_BYTES)))
    tampered("the admission's signature is not valid");
  return { publicKey, signedAtMs };
}

function membersAt(index: bigint, { epochs }: Trust): readonly Member[] {
  const list = epochs.findLast(({ from }) => from <= index);
  return list?.members ?? undecidable(`the trust file does not have the members at leaf ${index}`);
}

/** The signature for a leaf, and the member whose key made it, if any. */
function signerOf(leaf: Leaf, proof: AdmissionProof, trust: Trust): [Signature, Member | undefined] {
  const signature = checkStatement(proof, leaf.recordDigest, leaf.stub.acceptedAtMs, trust);
  return [
    signature,
    membersAt(leaf.index, trust).find((member) => equal(member.admissionKey, signature.publicKey)),
  ];
}

function contains({ fromMs, toMs }: Period, timeMs: bigint): boolean {
  return fromMs <= timeMs && (toMs === 0n || timeMs < toMs);
}

function checkBinding(
  binding: Binding,
  key: Uint8Array,
  { index, stub }: Leaf,
  tree: TreeHead,
  trust: Trust,
): void {
  if (binding.leaf.index >= index) tampered("the key was not bound before the record");
  const leaf = checkLeaf(binding.leaf, trust);
  checkInclusion(SUITES[trust.suite].ledger, tree, leaf, binding.path);
  const body = leaf.record?.body;
  if (body?.case !== "certificateBound") tampered(`leaf ${leaf.index} does not bind a key`);
  const { bureau, admissionKey, valid } = body.value;
  if (bureau !== stub.submitter) tampered("the key is bound to another bureau than the submitter");
  if (
    leaf.stub.submitter !== bureau &&
    membersAt(leaf.index, trust).some((member) => member.bureau === bureau)
  ) {
    tampered("another bureau bound the key, although the submitter had a member");
  }
  if (!equal(admissionKey, key)) tampered(`leaf ${leaf.index} binds another key`);
  if (valid && !contains(valid, stub.acceptedAtMs))
    tampered("the key was not valid when the record was accepted");
  const [, member] = signerOf(leaf, binding.admission, trust);
  if (member?.bureau !== leaf.stub.submitter) tampered("the binding was not signed by its submitter's node");
}

/** The step `admission`. Nobody signs for a record of the ledger itself. */
export function checkAdmission(
  leaf: Leaf,
  proof: AdmissionProof | undefined,
  binding: Binding | undefined,
  tree: TreeHead,
  trust: Trust,
): Admission | undefined {
  const bureau = leaf.stub.submitter;
  if (bureau === 0) return proof || binding ? tampered("a record of the ledger has an admission") : undefined;
  const [signature, member] = signerOf(leaf, proof ?? tampered("the record has no admission"), trust);
  if (member) {
    if (member.bureau !== bureau) tampered(`${member.code} signed for a record of bureau ${bureau}`);
    if (binding) tampered("the receipt has a binding, although a member's node signed");
  } else {
    if (!binding)
      undecidable("the admission's key is no member's, and the receipt does not show its binding");
    checkBinding(binding, signature.publicKey, leaf, tree, trust);
  }
  return { ...signature, bureau, keyBoundAt: binding?.leaf.index };
}
