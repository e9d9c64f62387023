// What a pending proposal would change.

import type { ComponentChildren, JSX } from "preact";

import type { CalendarAdopted, Word } from "../../gen/muniment/v1/record_pb";
import { PROPOSALS_TEXT } from "../../text/proposals";
import { BodyRows } from "../../ui/fields";
import { Bureau, Joined, Quoted } from "../../ui/inline";
import { Fact, Facts } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { utcDate } from "../../ui/time";
import { useLoad } from "../../ui/use-load";
import type { Leaf } from "../../verifier";
import { relay } from "../data/api";
import { METHODS, useLedger } from "../data/ledger";
import { Loaded } from "../loaded";

const PARTY_LIST_NAME = /^parties\/(\d+)$/;
const WEEKEND = [0, 6];

function ListFact({
  name,
  items,
}: {
  name: string;
  items: readonly ComponentChildren[];
}): JSX.Element | null {
  if (items.length === 0) return null;
  return (
    <Fact name={name}>
      <Joined items={items} />
    </Fact>
  );
}

/** A proposal has the whole list, in which nobody would notice one name that is new or missing. */
function PartyListChange({ bureau, proposed }: { bureau: number; proposed: readonly Word[] }): JSX.Element {
  const text = useText(PROPOSALS_TEXT);
  const { freshness } = useLedger();
  const load = useLoad((signal) => relay(METHODS.listParties, freshness, signal));

  const named = ({ code, label }: Word): JSX.Element => <Quoted text={label ? `${label} (${code})` : code} />;
  const titleIn = (list: readonly Word[], { code }: Word): string | undefined =>
    list.find((word) => word.code === code)?.label;

  const differences = (present: readonly Word[]): JSX.Element => {
    const added = proposed.filter((word) => titleIn(present, word) === undefined);
    const removed = present.filter((word) => titleIn(proposed, word) === undefined);
    const retitled = proposed.filter((word) => (titleIn(present, word) ?? word.label) !== word.label);

    return (
      <Facts>
        <Fact name={text.partyList}>
          <Bureau number={bureau} />
        </Fact>
        <ListFact name={text.added} items={added.map(named)} />
        <ListFact name={text.removed} items={removed.map(named)} />
        <ListFact name={text.retitled} items={retitled.map(named)} />
      </Facts>
    );
  };

  return (
    <Loaded load={load}>
      {({ bureaus }) => differences(bureaus.find((entry) => entry.bureau === bureau)?.parties ?? [])}
    </Loaded>
  );
}

/** The record numbers every day off. Only the days that differ from an ordinary week need checking. */
function CalendarChange({ calendar: { year, daysOff } }: { calendar: CalendarAdopted }): JSX.Element {
  const text = useText(PROPOSALS_TEXT);

  const holidays = [];
  const workingWeekends = [];
  for (let number = 1; Date.UTC(year, 0, number) < Date.UTC(year + 1, 0); number++) {
    const day = new Date(Date.UTC(year, 0, number));
    const isWeekend = WEEKEND.includes(day.getUTCDay());
    const isOff = daysOff.includes(number);

    if (isOff && !isWeekend) holidays.push(utcDate(day.getTime()));
    if (!isOff && isWeekend) workingWeekends.push(utcDate(day.getTime()));
  }

  return (
    <Facts>
      <ListFact name={text.daysOff} items={holidays} />
      <ListFact name={text.workingDays} items={workingWeekends} />
    </Facts>
  );
}

export function ProposedChange({ leaf }: { leaf: Leaf }): JSX.Element {
  const body = leaf.record?.body;
  if (body?.case === "calendarAdopted") return <CalendarChange calendar={body.value} />;

  if (body?.case === "vocabularyAdopted") {
    const [, bureau] = PARTY_LIST_NAME.exec(body.value.name) ?? [];
    if (bureau) return <PartyListChange bureau={Number(bureau)} proposed={body.value.words} />;
  }

  return (
    <Facts>
      <BodyRows leaf={leaf} />
    </Facts>
  );
}
