// The checks of a package, in the order of docs/reference/data-format.md. Tokens are not parsed.

import { sha256 } from "@noble/hashes/sha2.js";

import {
  correctionsAmong,
  inEffect,
  matchesCorrected,
  readAnswerFile,
  toHex,
  verifyReceipt,
} from "../verifier";
import type {
  AnswerVerifier,
  Correction,
  Corrections,
  Leaf,
  Trust,
  VerifiedCheckpoint,
  VerifiedReceipt,
} from "../verifier";
import { equal } from "../verifier/bytes";
import { follow } from "../verifier/epochs";
import { attempt } from "../verifier/failure";
import { Catalogue } from "./catalogue";
import { Contents } from "./contents";
import { entryOf } from "./entry";
import type { Entry } from "./entry";
import { fail, verified } from "./fault";
import { FollowUps } from "./follow-ups";
import { LicenceDecisions } from "./licences";
import { OfficialNames } from "./official-names";
import type { Title } from "./official-names";
import { checkInRoster, readPackageRoster } from "./package-roster";
import type { PackageRoster } from "./package-roster";
import type { OnProgress } from "./progress";
import { namesIn } from "./record-names";
import type { RecordNames } from "./record-names";
import type { Row } from "./row";

const MATCHES_MAX = 10_000;

/** What the user knows from another source than the package: the ledger's ID, or its trust file. */
export type Trusted = Uint8Array | Trust;

/** The keys of all epochs up to the roster's last. With them, a package's receipts need no handovers. */
function trustOf(roster: PackageRoster, trusted: Trusted): Trust {
  const ledgerId = trusted instanceof Uint8Array ? trusted : trusted.ledgerId;
  // The fault must not state the package's own ID: a user who copied it would verify nothing.
  if (!equal(roster.trust.ledgerId, ledgerId)) fail("otherLedger", roster.path);
  if (trusted instanceof Uint8Array) return roster.trust;
  for (const { epoch, digest } of trusted.epochs) {
    const list = roster.trust.epochs[Number(epoch)];
    if (list && !equal(list.digest, digest)) fail("otherMembers", roster.path, `epoch ${epoch}`);
  }
  const followed = attempt(() => follow(trusted, roster.handovers));
  return followed.ok ? followed.value : fail("otherMembers", roster.path, followed.failure.reason);
}

/** The digest of what follows a receipt's first empty line. */
function noteDigest(receipt: Uint8Array): string {
  const end = receipt.findIndex((byte, at) => byte === 0x0a && receipt[at - 1] === 0x0a);
  return toHex(sha256(receipt.subarray(end + 1)));
}

/** A package that passed every check but those of its tokens. */
export class Package {
  answer: AnswerVerifier | undefined;
  /** Ascending. Receipts that are there only for a name are left out. */
  readonly records = new Map<bigint, Row>();
  /** How many those are. */
  nameReceipts = 0;
  readonly official: OfficialNames;
  /** The parties and the data sets that the records and the question name. */
  readonly parties = new Set<string>();
  readonly dataSets = new Set<string>();
  dataSetTitles: ReadonlyMap<string, Title> = new Map();
  readonly followUps = new FollowUps();
  readonly licences = new LicenceDecisions(
    (one, other) => (this.official.bureauOf(one) ?? one) === (this.official.bureauOf(other) ?? other),
  );
  /** The tree sizes that have a token. */
  readonly tokens = new Set<bigint>();
  /** The bureaus whose nodes signed a checkpoint or the answer. */
  readonly signers = new Set<number>();
  restsOnOldKeys = false;
  private readonly catalogue = new Catalogue();
  private readonly correctionsByLeaf = new Map<bigint, Correction[]>();
  /** The digest of the note of each tree size. */
  private readonly notes = new Map<bigint, string>();

  private constructor(
    readonly contents: Contents,
    readonly roster: PackageRoster,
    private readonly trust: Trust,
  ) {
    this.official = new OfficialNames(roster.trust.epochs, roster.founders);
  }

  /** Verifies a zip file. The first check that fails throws a `Fault`. */
  static async verify(zip: Uint8Array, trusted: Trusted, onProgress: OnProgress): Promise<Package> {
    const contents = await Contents.open(zip, onProgress);
    const roster = await readPackageRoster(contents);
    const self = new Package(contents, roster, trustOf(roster, trusted));
    await self.checkReceipts(await self.checkAnswer(onProgress), onProgress);
    self.applyCorrections();
    self.dataSetTitles = self.catalogue.titles(self.official);
    self.dropNameReceipts();
    for (const entry of contents.manifest.entries("readme")) await contents.read(entry);
    await self.checkStamps(onProgress);
    return self.answer || self.notes.size > 0 ? self : fail("empty");
  }

  /** The package's corrections of a record by its own submitter. */
  readonly corrections: Corrections = ({ index }) => this.correctionsByLeaf.get(index) ?? [];

  private receipt({ path, number }: Entry, bytes: Uint8Array): VerifiedReceipt {
    const receipt = verified(verifyReceipt(bytes, this.trust), path);
    return receipt.leaf.index === number ? receipt : fail("otherLeaf", path, `leaf ${receipt.leaf.index}`);
  }

  private checkSigners(checkpoint: VerifiedCheckpoint, path: string): void {
    checkInRoster(this.roster, checkpoint, path);

    for (const { member } of checkpoint.cosigners) this.signers.add(member.bureau);
    this.restsOnOldKeys ||= checkpoint.restsOnOldKeys;
  }

  /** Returns the matches. */
  private async checkAnswer(onProgress: OnProgress): Promise<Map<bigint, Leaf>> {
    const [entry] = this.contents.manifest.entries("answer");
    const matches = new Map<bigint, Leaf>();
    if (!entry) return matches;
    const reader = readAnswerFile(await this.contents.read(entry), this.trust);
    let next = reader.next();
    for (; !next.done; next = reader.next()) {
      const { leaves, answer } = next.value;
      for (const leaf of leaves) matches.set(leaf.index, leaf);
      if (matches.size > MATCHES_MAX) fail("manyRecords", entry.path);
      const { size } = answer.checkpoint;
      await onProgress({ phase: "answer", done: Number(answer.nextLeaf ?? size), total: Number(size) });
    }
    this.answer = verified(next.value, entry.path).answer;
    this.checkSigners(this.answer.checkpoint, entry.path);
    for (const { bureau } of this.answer.signers) this.signers.add(bureau);
    this.addNames(this.answer.question);
    return matches;
  }

  private async checkReceipts(matches: Map<bigint, Leaf>, onProgress: OnProgress): Promise<void> {
    const entries = this.contents.manifest.entries("receipt");
    for (const [done, entry] of entries.entries()) {
      await onProgress({ phase: "receipts", done, total: entries.length });
      const bytes = await this.contents.read(entry);
      const { leaf, checkpoint } = this.receipt(entry, bytes);
      const [match, note] = [matches.get(leaf.index), noteDigest(bytes)];
      if (match && !equal(match.leafHash, leaf.leafHash)) fail("otherRecord", entry.path);
      if (match && match.form !== "withheld" && leaf.form === "withheld") fail("withheldMatch", entry.path);
      if ((this.notes.get(checkpoint.size) ?? note) !== note) fail("otherNote", entry.path);
      this.notes.set(checkpoint.size, note);
      this.checkSigners(checkpoint, entry.path);
      const isInAnswer = matches.delete(leaf.index);
      this.addRecord({ ...leaf, size: checkpoint.size, isInAnswer, isMatch: isInAnswer });
    }
    for (const index of matches.keys()) fail("missingMatch", entryOf("receipt", index).path);
  }

  /** Records must come in the order of their leaves. */
  private addRecord(row: Row): void {
    this.official.add(row);
    this.catalogue.add(row);
    this.followUps.add(row, this.records);
    this.licences.add(row);
    this.addNames(namesIn(row.record));
    this.records.set(row.index, row);
  }

  /** Finds each record's corrections. Notes the parties and data sets that they bring in, and which records then match. */
  private applyCorrections(): void {
    const rows = [...this.records.values()];
    const correctionsOf = correctionsAmong(rows);

    for (const row of rows) {
      const corrections = correctionsOf(row);
      if (corrections.length > 0) this.correctionsByLeaf.set(row.index, corrections);
      this.records.set(row.index, { ...row, isMatch: this.isMatch(row, corrections) });

      const corrected = inEffect(row, corrections);
      if (corrected === row) continue;
      this.catalogue.add(corrected);
      this.addNames(namesIn(corrected.record));
    }
  }

  /** The question is only about the leaves that its answer covers. */
  private isMatch(row: Row, corrections: readonly Correction[]): boolean {
    if (!this.answer || row.index >= this.answer.checkpoint.size) return false;
    return matchesCorrected(this.answer.question, row, corrections, row.isInAnswer);
  }

  private addNames({ providers, consumers, dataSets }: RecordNames): void {
    for (const party of [...providers, ...consumers]) this.parties.add(party);
    for (const dataSet of dataSets) this.dataSets.add(dataSet);
  }

  private dropNameReceipts(): void {
    // Without a question, the exporter may have selected an entry for what else it says.
    const entries = this.answer ? [...this.dataSetTitles.values()].flatMap(({ leaves }) => leaves) : [];
    const indices = [...this.official.approvals, ...entries].filter(
      (index) => !this.records.get(index)?.isMatch,
    );
    if (!this.answer && indices.length === this.records.size) return;
    for (const index of indices) this.records.delete(index);
    this.nameReceipts = indices.length;
  }

  private async checkStamps(onProgress: OnProgress): Promise<void> {
    const { manifest } = this.contents;
    const notes = manifest.entries("note");
    for (const [done, entry] of notes.entries()) {
      await onProgress({ phase: "stamps", done, total: notes.length });
      const { number: size, path } = entry;
      if (this.notes.get(size) !== toHex(sha256(await this.contents.read(entry)))) fail("strayNote", path);
      const listed = [entryOf("token", size), entryOf("opaque", size)].filter((it) => manifest.has(it.path));
      if (listed.length !== 1) fail("tokenCount", path);
      for (const token of listed) await this.contents.read(token);
      this.tokens.add(size);
    }
    for (const { number, path } of [...manifest.entries("token"), ...manifest.entries("opaque")]) {
      if (!this.tokens.has(number)) fail("strayToken", path);
    }
  }
}
