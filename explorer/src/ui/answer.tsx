// What was asked, and how far the answer is proven.

import type { ComponentChildren, JSX } from "preact";

import type { Question } from "../gen/muniment/v1/answer_pb";
import { COMMON_TEXT } from "../text/common";
import { SCHEMA_TEXT } from "../text/schema";
import { grouped } from "../text/table";
import { flagCodes, toHex } from "../verifier";
import type { AnswerVerifier, Leaf, Member } from "../verifier";
import { AnyTime, Bureau, Fill, Joined, Kind, Members, Named, Period, Quoted, WithCodes } from "./inline";
import type { NameKind } from "./inline";
import { Fact, Facts } from "./layout";
import { useText } from "./preferences";
import { OldKeysWarning } from "./receipt";
import { Notice } from "./status";

export const ANY_FLAG = 2n ** 64n - 1n;

type Condition = readonly [name: string, values: readonly ComponentChildren[]];

/** The conditions that a question sets, and always its period. */
export function useConditions(question: Question): Condition[] {
  const [text, { field }] = [useText(COMMON_TEXT), useText(SCHEMA_TEXT)];
  const quoted = (values: readonly (string | bigint)[]): JSX.Element[] =>
    values.map((value) => <Quoted text={String(value)} />);
  const named = (kind: NameKind, names: readonly string[]): JSX.Element[] =>
    names.map((name) => (
      <WithCodes>
        <Named kind={kind} name={name} />
      </WithCodes>
    ));
  const hex = (values: readonly Uint8Array[]): JSX.Element[] =>
    values.map((value) => <code>{toHex(value)}</code>);
  const period = (value: Question["occurred"]): JSX.Element[] =>
    value ? [<Period fromMs={value.fromMs} toMs={value.toMs} />] : [];
  const all: Condition[] = [
    [field("provider"), named("party", question.providers)],
    [field("consumer"), named("party", question.consumers)],
    [field("data_set"), named("dataSet", question.dataSets)],
    [field("authorisation"), quoted(question.authorisations)],
    [field("licence"), quoted(question.licences)],
    [field("subject_tags"), hex(question.subjectTags)],
    [field("holder_tag"), hex(question.holderTags)],
    [field("exchange"), quoted(question.exchanges)],
    [field("certificate"), hex(question.certificates)],
    [text.flags, question.flagsAny === ANY_FLAG ? [text.anyFlag] : flagCodes(question.flagsAny)],
    [text.kind, question.kinds.map((number) => <Kind number={number} />)],
    [text.submitter, question.submitters.map((number) => <Bureau number={number} />)],
    [text.occurred, period(question.occurred)],
    [text.accepted, period(question.accepted)],
  ];
  const set = all.filter(([, values]) => values.length > 0);
  if (set.length === 0) set.push([text.question, [text.everything]]);
  if (!question.occurred && !question.accepted) set.push([text.askedPeriod, [<AnyTime />]]);
  return set;
}

export function QuestionFacts(props: { question: Question; valuesMax?: number }): JSX.Element {
  const { question, valuesMax = Infinity } = props;
  const [text, conditions] = [useText(COMMON_TEXT), useConditions(question)];
  return (
    <Facts>
      {conditions.map(([name, values]) => (
        <Fact key={name} name={name}>
          <Joined items={values.slice(0, valuesMax)} />
          {values.length > valuesMax && ` ${text.more(values.length - valuesMax)}`}
        </Fact>
      ))}
    </Facts>
  );
}

export function LeafCount({ leaves }: { leaves: readonly Leaf[] }): JSX.Element {
  const text = useText(COMMON_TEXT);
  const withheld = leaves.filter(({ form }) => form === "withheld").length;
  return <>{text.records(leaves.length) + (withheld > 0 ? text.withheldCount(withheld) : "")}</>;
}

interface CompleteProps {
  treeSize: bigint;
  signers: readonly Member[];
  leaves: readonly Leaf[];
  children?: ComponentChildren;
}

/** For an answer that is `provenComplete`. It states no time, because only the tree size is proven. */
export function ProvenComplete({ treeSize, signers, leaves, children }: CompleteProps): JSX.Element {
  const text = useText(COMMON_TEXT);
  const values = { size: grouped(treeSize), signers: <Members members={signers} /> };
  return (
    <Notice tone="good" title={[text.complete, " · ", <LeafCount leaves={leaves} />]}>
      <p>
        <Fill text={text.extent} values={values} />
      </p>
      {children}
    </Notice>
  );
}

export function ConfidentialNote({ question }: { question: Question }): JSX.Element {
  const { confidential } = useText(COMMON_TEXT);
  const missesSome = [question.licences, question.subjectTags, question.holderTags].some(
    ({ length }) => length > 0,
  );
  return <>{missesSome && <p class="muted">{confidential}</p>}</>;
}

export function AnswerReservations({ answer }: { answer: AnswerVerifier }): JSX.Element {
  return (
    <>
      <ConfidentialNote question={answer.question} />
      <OldKeysWarning checkpoint={answer.checkpoint} />
    </>
  );
}
