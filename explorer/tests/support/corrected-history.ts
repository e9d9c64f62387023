// Writes a seeded history of accesses and their corrections, and keeps its own model of their values.

import { createHash } from "node:crypto";

import { DAY_MS } from "./clock";
import type { Clock } from "./clock";
import type { DevLedger } from "./programs";

/** An access's values, under the names by which a correction states them. */
export interface Values {
  data_set: string;
  authorisation: number;
  /** In whole seconds, as milliseconds. */
  occurred_at: number;
  rows: number;
  outcome: string;
}

type Field = keyof Values;

export interface Access {
  readonly leaf: number;
  readonly stated: Readonly<Values>;
  readonly current: Values;
  /** The earlier report that it repeats. Its corrections apply to that one too. */
  readonly repeats?: Access;
}

interface Correction {
  readonly leaf: number;
  readonly access: Access;
  readonly field: Field;
}

export const DATA_SET = "dataset:births";
const OTHER_DATA_SET = "dataset:deaths";
const SEARCHED_FIELDS = ["data_set", "authorisation", "occurred_at"] as const;
const FIELDS = [...SEARCHED_FIELDS, "rows", "outcome"] as const;

/**
 * The days on which reports are written, counted from today. All are old enough to expire. They lie so far apart that
 * a hold on one day's reports keeps none of the day before.
 */
export const DAYS = { unheld: -1600, ofDataSet: -1450, ofGrant: -1300, busy: -1150 };
const RANDOM_ACCESSES = 5;
const RANDOM_CORRECTIONS = 12;

export class CorrectedHistory {
  readonly accesses: Access[] = [];
  /** The grant and the period that are searched for, beside `DATA_SET`. */
  grant = 0;
  readonly period: { readonly fromMs: number; readonly toMs: number };

  private otherGrant = 0;
  private readonly corrections: Correction[] = [];
  private draws = 0;

  constructor(
    private readonly ledger: DevLedger,
    private readonly clock: Clock,
    private readonly seed: string,
  ) {
    const busyDayMs = (Math.floor(Date.now() / DAY_MS) + DAYS.busy) * DAY_MS;
    this.period = { fromMs: busyDayMs - 20 * DAY_MS, toMs: busyDayMs - 10 * DAY_MS };
  }

  /**
   * Moves the clock from `DAYS.unheld` to today. The oldest match of the data set, and that of the grant, name them
   * only by a correction. Returns the former, and an older report that matches nothing.
   */
  async write(): Promise<Record<"unheld" | "ofDataSet", Access>> {
    await this.ledger.run("hefei", "catalogue", "publish", DATA_SET, "--title", "All births");
    await this.ledger.run("hefei", "catalogue", "publish", OTHER_DATA_SET, "--title", "All deaths");
    this.grant = await this.grantBoth("org:clinic");
    this.otherGrant = await this.grantBoth("org:school");

    const unheld = await this.reportUnsearched(DAYS.unheld);
    const ofDataSet = await this.reportUnsearched(DAYS.ofDataSet);
    const ofGrant = await this.reportUnsearched(DAYS.ofGrant);
    await this.correct(ofGrant, "authorisation", this.grant);

    await this.clock.set(DAYS.busy);
    for (const field of SEARCHED_FIELDS) await this.moveInAndOut(field);
    const random = [];
    while (random.length < RANDOM_ACCESSES) random.push(await this.report(this.anyValues()));

    await this.clock.set(0);
    await this.correctAgain(await this.correct(ofDataSet, "data_set", "dataset:typo"), DATA_SET);
    await this.correctAtRandom(random);
    return { unheld, ofDataSet };
  }

  /** Corrects one access into a search, one out of it, one in by a chain, one out and back, and one through a retry. */
  private async moveInAndOut(field: Field): Promise<void> {
    const value = (isInside: boolean): Values[Field] => this.valueOf(field, isInside);
    const access = (isInside: boolean): Promise<Access> =>
      this.report({ ...this.anyValues(), [field]: value(isInside) });

    await this.correct(await access(false), field, value(true));
    await this.correct(await access(true), field, value(false));
    await this.correctAgain(await this.correct(await access(false), field, value(false)), value(true));
    await this.correctAgain(await this.correct(await access(true), field, value(false)), value(true));

    const isInside = this.pick([true, false]);
    const first = await access(isInside);
    await this.correct(await this.report(first.stated, first), field, value(!isInside));
  }

  private async correctAtRandom(accesses: readonly Access[]): Promise<void> {
    for (let step = 0; step < RANDOM_CORRECTIONS; step++) {
      const access = this.pick(accesses);
      const earlier = this.corrections.filter((correction) => correction.access === access);

      if (earlier.length > 0 && this.pick([true, false])) {
        const parent = this.pick(earlier);
        await this.correctAgain(parent, this.anyValues()[parent.field]);
      } else {
        const field = this.pick(FIELDS);
        await this.correct(access, field, this.anyValues()[field]);
      }
    }
  }

  private pick<T>(choices: readonly T[]): T {
    const digest = createHash("sha256").update(`${this.seed} ${this.draws++}`).digest();
    return choices[digest.readUInt32BE() % choices.length];
  }

  /** A value inside or outside its field's search. Times include the period's edges. */
  private valueOf<F extends Field>(field: F, isInside: boolean): Values[F] {
    const { fromMs, toMs } = this.period;
    const inside = [fromMs, fromMs + 3 * DAY_MS, fromMs + 7 * DAY_MS, toMs - 1000];
    const outside = [fromMs - 5 * DAY_MS, fromMs - 1000, toMs, toMs + 5 * DAY_MS];

    const values: Values = {
      data_set: isInside ? DATA_SET : OTHER_DATA_SET,
      authorisation: isInside ? this.grant : this.otherGrant,
      occurred_at: this.pick(isInside ? inside : outside),
      rows: this.pick([1, 20, 300, 999]),
      outcome: isInside ? "succeeded" : this.pick(["refused", "failed"]),
    };
    return values[field];
  }

  private anyValues(): Values {
    const entries = FIELDS.map((field) => [field, this.valueOf(field, this.pick([true, false]))]);
    return Object.fromEntries(entries);
  }

  private submit(record: object): Promise<number> {
    return this.ledger.submit("hefei", { occurred_at: { from_ms: this.clock.nowMs }, ...record });
  }

  private grantBoth(grantee: string): Promise<number> {
    const data_sets = [DATA_SET, OTHER_DATA_SET];
    const terms = { data_sets, legal_basis: "Law", valid: { from_ms: this.clock.nowMs } };
    return this.submit({ authorisation_granted: { grantor: "bureau:hefei", grantee, ...terms } });
  }

  private async reportUnsearched(day: number): Promise<Access> {
    await this.clock.set(day);
    const occurred_at = this.clock.nowMs - (this.clock.nowMs % DAY_MS);
    return this.report({
      ...this.anyValues(),
      data_set: OTHER_DATA_SET,
      authorisation: this.otherGrant,
      occurred_at,
    });
  }

  private async report(stated: Values, repeats?: Access): Promise<Access> {
    const access_executed = {
      side: "SIDE_PROVIDER",
      exchange: `exchange-${repeats ? this.accesses.indexOf(repeats) : this.accesses.length}`,
      provider: "bureau:hefei",
      consumer: "org:clinic",
      data_set: stated.data_set,
      authorisation: { index: stated.authorisation },
      rows: stated.rows,
      outcome: `OUTCOME_${stated.outcome.toUpperCase()}`,
    };
    const leaf = await this.submit({ occurred_at: { from_ms: stated.occurred_at }, access_executed });

    const access = { leaf, stated, current: { ...stated }, repeats };
    this.accesses.push(access);
    return access;
  }

  private correct(access: Access, field: Field, value: Values[Field]): Promise<Correction> {
    return this.submitCorrection({ leaf: access.leaf, access, field }, field, value);
  }

  /** Corrects a correction's value. */
  private correctAgain(parent: Correction, value: Values[Field]): Promise<Correction> {
    return this.submitCorrection(parent, "value", value);
  }

  private async submitCorrection(
    target: Correction,
    named: string,
    value: Values[Field],
  ): Promise<Correction> {
    const { access, field } = target;
    const text = field === "occurred_at" ? new Date(value).toISOString() : String(value);
    const leaf = await this.submit({
      corrected: { target: { index: target.leaf }, field: named, value: text },
    });

    for (const changed of [access, access.repeats]) Object.assign(changed?.current ?? {}, { [field]: value });
    const correction = { leaf, access, field };
    this.corrections.push(correction);
    return correction;
  }
}
